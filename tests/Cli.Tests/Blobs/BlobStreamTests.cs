using Quicksilver.Cli.Blobs;

namespace Quicksilver.Cli.Tests.Blobs;

/// <summary>
/// Goal: what goes to blob storage and comes from there in parts is the same bytes, and no credentials are shown. Method: parts that are kept in memory, and
/// addresses that are only read. That the servers take it: <c>BlobBackupTests</c>.
/// </summary>
public sealed class BlobStreamTests
{
    private const int Part = 16 << 20;

    private static readonly BlobCalls s_calls = new(TimeSpan.FromSeconds(10), TimeProvider.System);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Parts_are_sent_when_they_are_full_and_the_rest_at_the_end()
    {
        var sent = new List<long>();
        using var all = new MemoryStream();
        await using var parts = new PartStream(2, (number, content) =>
        {
            Assert.Equal(sent.Count, number);
            sent.Add(content.Count);
            return all.WriteAsync(content, Stop).AsTask();
        });
        var half = new byte[Part / 2];
        for (byte i = 1; i <= 3; i++)
        {
            half.AsSpan().Fill(i);
            parts.Write(half);
            await parts.FlushAsync(Stop);
        }

        Assert.Equal([Part], sent);
        Assert.Equal(3 * half.Length, parts.Position);
        await parts.CompleteAsync();
        await parts.CompleteAsync();
        Assert.Equal([Part, Part / 2], sent);
        Assert.Equal([1, 2, 3], all.ToArray().Chunk(half.Length).Select(chunk => Assert.Single(chunk.Distinct())));

        // One more than the storage takes.
        parts.WriteByte(1);
        Assert.Contains("directory", (await Assert.ThrowsAsync<IOException>(parts.CompleteAsync)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task All_parts_but_the_last_have_one_size_and_on_R2_it_never_grows()
    {
        var (sizes, content) = (new List<int>(), new byte[10_005]);
        new Random(1).NextBytes(content);
        using var all = new MemoryStream();
        await using var parts = new PartStream(
            2_000,
            (_, part) =>
            {
                sizes.Add(part.Count);
                return all.WriteAsync(part, Stop).AsTask();
            },
            fixedBytes: 8);
        foreach (var chunk in content.Chunk(19))
        {
            parts.Write(chunk);
            await parts.FlushAsync(Stop);
        }

        await parts.CompleteAsync();
        Assert.Equal([.. Enumerable.Repeat(8, 1_250), 5], sizes);
        Assert.Equal(content, all.ToArray());
        Assert.NotNull(S3Backup.FixedPartBytesAt("https://account.eu.r2.cloudflarestorage.com"));
        Assert.Null(S3Backup.FixedPartBytesAt(null));
    }

    /// <summary>A place connects to nothing before it is used.</summary>
    [Theory]
    [InlineData("account.blob.core.windows.net", true)]
    [InlineData("account.z7.blob.storage.azure.net", true)]
    [InlineData("account.blob.core.usgovcloudapi.net", true)]
    [InlineData("bucket.s3.example.com", false)]
    [InlineData("account.blob.core.windows.net.example.com", false)]
    public void Azure_token_is_for_hosts_of_Azure_and_for_the_one_that_the_user_names(string host, bool isAzure)
    {
        var url = $"https://{host}/backups/prod/";
        var refused = Record.Exception(() => AzureBackup.At(url, null, "other.example.com", s_calls));
        Assert.Equal(isAzure, refused is null);
        Assert.True(isAzure || refused is FormatException && refused.Message.Contains($"{AzureBackup.HostVariable}={host}", StringComparison.Ordinal));
        Assert.Equal(url, AzureBackup.At(url, null, host, s_calls).Name);
    }

    [Fact]
    public void A_blob_is_read_from_any_position_and_only_what_is_asked_for()
    {
        var blob = new byte[(4 << 20) + 1_000];
        new Random(1).NextBytes(blob);
        var fetched = 0L;
        using var stream = new RangeStream(blob.Length, (start, content) =>
        {
            fetched += content.Length;
            blob.AsMemory((int)start, content.Length).CopyTo(content);
            return Task.CompletedTask;
        });
        stream.Position = blob.Length - 100;
        var end = new byte[100];
        stream.ReadExactly(end);
        Assert.Equal(blob[^100..], end);
        Assert.Equal((100, 0), (fetched, stream.Read(end)));
        stream.Position = 0;
        using var all = new MemoryStream();
        stream.CopyTo(all);
        Assert.True(all.ToArray().AsSpan().SequenceEqual(blob));
        Assert.Equal(blob.Length + 100, fetched);
    }

    [Fact]
    public void The_name_of_a_place_has_no_credentials()
    {
        const string Url = "https://account.blob.core.windows.net/backups";
        Assert.Equal($"{Url}/prod/", AzureBackup.At($"{Url}/prod?sv=2025-01-05&sr=c&sig=SECRET", null, null, s_calls).Name);
        Assert.Equal($"{Url}/", AzureBackup.At($"{Url}/", "DefaultEndpointsProtocol=https;AccountName=account;AccountKey=U0VDUkVU;EndpointSuffix=core.windows.net", null, s_calls).Name);
        foreach (var connection in new[] { "AccountName=other;AccountKey=U0VDUkVU", "U0VDUkVU" })
        {
            var refused = Assert.Throws<FormatException>(() => AzureBackup.At(Url, connection, null, s_calls));
            Assert.Contains(AzureBackup.ConnectionVariable, refused.Message, StringComparison.Ordinal);
            Assert.DoesNotContain("U0VDUkVU", refused.Message, StringComparison.Ordinal);
        }
    }
}
