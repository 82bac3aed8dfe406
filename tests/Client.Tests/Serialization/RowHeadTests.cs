using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Quicksilver.Model;

namespace Quicksilver.Client.Tests;

/// <summary>
/// Goal: silos with the packages of 0.6 and with today's exchange pages of keys. Method: Orleans' serializer writes a page
/// whose keys have no, empty and shared metadata, and the bytes are compared with recorded ones.
/// </summary>
public sealed class RowHeadTests
{
    /// <summary>Each row had an array of its own, so version 0.6 can also read these bytes.</summary>
    private const string WrittenBy06 =
        "IOgwAbnhsXgZcXMuUm93SGVhZFtdAAsh6CBAAzDgIegAAeDBAcEB4CDoIEADMeAh6AAF4MEBIQAB4OAg6CBAAzLgIegACeDBASEABwHD"
        + "AMkAw+DgIOggQAMz4CHoAA3gwQEhAAHg4CDoIEADNOAh6AAR4MEBIQAHAcMAyQDD4ODgQQEh6CDoAAHgIegAAQEB4CHoAAHg4OA=";

    private static readonly Serializer s_serializer = new ServiceCollection()
        .AddSerializer(types => types.AddAssembly(typeof(GatewayTransport).Assembly))
        .BuildServiceProvider().GetRequiredService<Serializer>();

    [Fact]
    public void A_page_that_version_0_6_wrote_is_read() => Assert.Equal(
        Samples.Describe(NewPage()),
        Samples.Describe(s_serializer.Deserialize<ScanPage<RowHead>>(Convert.FromBase64String(WrittenBy06))));

    [Fact]
    public void A_page_is_written_as_version_0_6_can_read_it() =>
        Assert.Equal(WrittenBy06, Convert.ToBase64String(s_serializer.SerializeToArray(NewPage())));

    private static ScanPage<RowHead> NewPage()
    {
        ReadOnlyMemory<byte> empty = default, shared = "ada"u8.ToArray();
        ReadOnlyMemory<byte>?[] metadata = [null, empty, shared, empty, shared];
        var rows = metadata.Select((bytes, i) => new RowHead($"{i}", new(i)) { Metadata = bytes }).ToArray();
        return new(rows, empty, default);
    }
}
