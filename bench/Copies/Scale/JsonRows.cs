using System.Globalization;
using System.Text;

namespace Quicksilver.Copies;

/// <summary>Routing rules in JSON, whose keys come in random order. Row <c>i</c> is the same in every run.</summary>
/// <param name="IsShort">Values of about 40 bytes instead of 150.</param>
internal sealed record JsonRows(bool IsShort)
{
    public static string Key(long i) => string.Create(CultureInfo.InvariantCulture, $"host/{Mix((ulong)i):x16}.example");

    public string Value(long i) => IsShort
        ? string.Create(CultureInfo.InvariantCulture, $$"""{"account":{{i}},"cacheSeconds":{{i % 900}}}""")
        : string.Create(
            CultureInfo.InvariantCulture,
            $$"""{"origin":"https://{{Mix(~(ulong)i):x16}}.origins.example","account":{{i}},"tls":"strict","cache":{"seconds":{{i % 900}},"query":true},"firewall":["bots","rate-limit"]}""");

    /// <summary>As <c>qs import</c> reads them. Closes the file.</summary>
    public void Write(Stream file, long first, long count)
    {
        using var text = new StreamWriter(file, new UTF8Encoding(false), 1 << 16);
        for (var i = first; i < first + count; i++)
        {
            text.Write($"{{\"key\":\"{Key(i)}\",\"value\":\"{Value(i).Replace("\"", "\\\"", StringComparison.Ordinal)}\"}}\n");
        }
    }

    /// <summary>The finalizer of SplitMix64, which maps no two numbers to one.</summary>
    private static ulong Mix(ulong x)
    {
        x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
        x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
        return x ^ (x >> 31);
    }
}
