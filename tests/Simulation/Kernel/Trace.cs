using System.Globalization;
using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Quicksilver.Simulation;

/// <summary>All that happened, as one hash: two runs that have the same have done the same. And, where somebody wants to read it, as text.</summary>
internal sealed class Trace(TextWriter? text = null)
{
    private readonly XxHash128 _hash = new();

    public int Lines { get; private set; }

    public void Add(TimeSpan at, string what)
    {
        var ticks = at.Ticks;
        _hash.Append(MemoryMarshal.AsBytes(new ReadOnlySpan<long>(in ticks)));
        _hash.Append(MemoryMarshal.AsBytes(what.AsSpan()));
        text?.Write(string.Create(CultureInfo.InvariantCulture, $"{at.TotalMilliseconds,12:0.000}  {what}\n"));
        Lines++;
    }

    public string Hash => Convert.ToHexStringLower(_hash.GetCurrentHash());
}
