using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Security.Cryptography;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Cli.Blobs;

/// <summary>A backup in a bucket of Amazon S3, or of another storage with its protocol.</summary>
/// <param name="prefix">Of the keys of its objects: empty, or with a slash at its end.</param>
internal sealed class S3Backup(IAmazonS3 client, string bucket, string prefix, BlobCalls calls) : IBackupPlace
{
    /// <summary>Amazon's tools have this switch only in their profile, where the library does not read it.</summary>
    public const string StyleVariable = "QUICKSILVER_S3_ADDRESSING_STYLE";

    /// <summary>Source: the limit of an upload.</summary>
    private const int MaxParts = 10_000;

    /// <summary>Cloudflare R2 takes only parts of one size. This one allows files of 625 GiB.</summary>
    private const int R2PartBytes = 64 << 20;

    /// <summary>The storage joins the parts before it answers.</summary>
    private static readonly TimeSpan CompletionPerPart = TimeSpan.FromSeconds(1);

    /// <summary>Alibaba OSS and Tencent COS reject a bucket in the path.</summary>
    private static readonly string[] VirtualHostDomains = [".aliyuncs.com", ".myqcloud.com"];

    public string Name => $"s3://{bucket}/{prefix}";

    private bool IsAmazon => string.IsNullOrEmpty(client.Config.ServiceURL);

    /// <summary>Credentials, region and endpoint are what Amazon's own tools use.</summary>
    /// <param name="text"><c>s3://BUCKET/PREFIX</c></param>
    public static S3Backup At(string text, BlobCalls calls)
    {
        var (bucket, prefix) = text["s3://".Length..].Split('/', 2) is [var first, var rest] ? (first, rest.Trim('/')) : (text["s3://".Length..], "");
        if (bucket.Length == 0 || bucket.AsSpan().ContainsAny("@?:"))
        {
            throw new FormatException("This is not the name of a bucket. Write s3://BUCKET/PREFIX.");
        }

        var endpoint = Variables.Find("AWS_ENDPOINT_URL_S3") ?? Variables.Find("AWS_ENDPOINT_URL");
        var region = Variables.Find("AWS_REGION") ?? Variables.Find("AWS_DEFAULT_REGION");
        try
        {
            if (region is not null)
            {
                // The library does not read AWS_DEFAULT_REGION, and creates the client for roles itself.
                AWSConfigs.AWSRegion = region;
            }

            var configuration = ConfigurationOf(endpoint, region, Variables.Find(StyleVariable));
            return new(new AmazonS3Client(configuration), bucket, prefix.Length > 0 ? $"{prefix}/" : "", calls);
        }
        catch (AmazonClientException e)
        {
            throw new FormatException($"S3 cannot be used: {e.Message.TrimEnd('.')}. Set AWS_REGION, or AWS_ENDPOINT_URL_S3 for a storage that is not Amazon's.", e);
        }
    }

    /// <param name="endpoint">Null for that of the profile, or Amazon's.</param>
    /// <param name="style">The value of <see cref="StyleVariable"/>; null to decide by the endpoint.</param>
    internal static AmazonS3Config ConfigurationOf(string? endpoint, string? region, string? style = null)
    {
        // The library corrects a wrong clock in a retry of its own. All others are those of BlobCalls.
        var configuration = new AmazonS3Config { MaxErrorRetry = 1 };
        if (endpoint is not null)
        {
            (configuration.ServiceURL, configuration.AuthenticationRegion) = (endpoint, region ?? "us-east-1");
        }

        configuration.ForcePathStyle = style?.ToUpperInvariant() switch
        {
            null => endpoint is not null && !Array.Exists(VirtualHostDomains, domain => IsIn(endpoint, domain)),
            "PATH" => true,
            "VIRTUAL" => false,
            _ => throw new FormatException($"{StyleVariable} is '{style}'. Use path (HOST/BUCKET) or virtual (BUCKET.HOST)."),
        };

        if (!string.IsNullOrEmpty(configuration.ServiceURL))
        {
            // Few other storages know the checksums that the library adds.
            configuration.RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED;
            configuration.ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED;
        }

        return configuration;
    }

    internal static int? FixedPartBytesAt(string? endpoint) => IsIn(endpoint, ".r2.cloudflarestorage.com") ? R2PartBytes : null;

    private static bool IsIn(string? endpoint, string domain) =>
        Uri.TryCreate(endpoint, UriKind.Absolute, out var uri) && uri.Host.EndsWith(domain, StringComparison.Ordinal);

    public string NameOf(string file) => Name + file;

    public IBackupPlace Below(string folder) => new S3Backup(client, bucket, $"{prefix}{folder}/", calls);

    public IReadOnlyList<BackupFile> List(CancellationToken cancellation) =>
        BackupFile.List(Pages(cancellation).SelectMany(page => page.S3Objects ?? []).Select(found => found.Key[prefix.Length..]));

    public IReadOnlyList<string> Folders(CancellationToken cancellation) =>
        [.. Pages(cancellation).SelectMany(page => page.CommonPrefixes ?? []).Select(found => found[prefix.Length..].TrimEnd('/'))];

    private IEnumerable<ListObjectsV2Response> Pages(CancellationToken cancellation)
    {
        string? next = null;
        do
        {
            var from = next;
            var page = CallAsync(
                "list", "", token => client.ListObjectsV2Async(new() { BucketName = bucket, Prefix = prefix, Delimiter = "/", ContinuationToken = from }, token), default, cancellation)
                .GetAwaiter().GetResult();
            next = page.NextContinuationToken;
            yield return page;
        }
        while (!string.IsNullOrEmpty(next));
    }

    public Stream Open(BackupFile file, CancellationToken cancellation)
    {
        var key = prefix + file.Name;
        var found = CallAsync("read", file.Name, token => client.GetObjectMetadataAsync(bucket, key, token), default, cancellation).GetAwaiter().GetResult();
        return new RangeStream(found.ContentLength, async (start, content) =>
        {
            async Task<byte[]> FetchAsync(CancellationToken token)
            {
                // All parts are of the same file, also if it is written again meanwhile.
                using var answer = await client.GetObjectAsync(
                    new GetObjectRequest { BucketName = bucket, Key = key, EtagToMatch = found.ETag, ByteRange = new(start, start + content.Length - 1) }, token);
                return await BlobCalls.ReceiveAsync(answer.ResponseStream, content.Length, token);
            }

            BlobCalls.Deliver(await CallAsync("read", file.Name, FetchAsync, BlobCalls.TimeFor(content.Length), cancellation), content);
        });
    }

    public void Delete(BackupFile file, CancellationToken cancellation) =>
        CallAsync("delete", file.Name, token => client.DeleteObjectAsync(bucket, prefix + file.Name, token), default, cancellation).GetAwaiter().GetResult();

    /// <summary>An upload has no object before it is completed.</summary>
    public async Task<IUpload> UploadAsync(string file, UploadMark? from, CancellationToken cancellation)
    {
        var key = prefix + file;
        var upload = from?.Id
            ?? (await CallAsync("write", file, token => client.InitiateMultipartUploadAsync(bucket, key, token), default, cancellation)).UploadId;
        async Task<string> SendAsync(int number, ArraySegment<byte> content)
        {
            var digest = IsAmazon ? null : DigestOf(content);
            var answer = await CallAsync(
                "write", file,
                token => client.UploadPartAsync(
                    new UploadPartRequest
                    {
                        BucketName = bucket, Key = key, UploadId = upload, PartNumber = number + 1, PartSize = content.Count,
                        InputStream = new MemoryStream(content.Array!, content.Offset, content.Count, writable: false),

                        // Other storages get one signature for the whole part, as not all take signed chunks, and the checksum that Object Lock requires.
                        UseChunkEncoding = IsAmazon, MD5Digest = digest,
                    },
                    token),
                BlobCalls.TimeFor(content.Count), cancellation);
            return answer.ETag;
        }

        return new PartUpload(from ?? new(upload, 0, [], default), MaxParts, SendAsync, FixedPartBytesAt(client.Config.ServiceURL))
        {
            Join = tags => CallAsync(
                "write", file,
                token => client.CompleteMultipartUploadAsync(
                    new() { BucketName = bucket, Key = key, UploadId = upload, PartETags = [.. tags.Select((tag, i) => new PartETag(i + 1, tag))] },
                    token),
                CompletionPerPart * tags.Count, cancellation),

            // What was sent costs until then. One attempt: the storage may be the reason.
            Abort = () => calls.RunAsync(token => client.AbortMultipartUploadAsync(bucket, key, upload, token), default, _ => false, CancellationToken.None),
        };
    }

    [SuppressMessage("Security", "CA5351", Justification = "Content-MD5 is the one checksum that every storage of this protocol knows.")]
    private static string DigestOf(ReadOnlySpan<byte> content) => Convert.ToBase64String(MD5.HashData(content));

    /// <summary>Throws <see cref="IOException"/> for every error: the library has many kinds, above all for credentials.</summary>
    /// <param name="verb">What is done with the file, for messages.</param>
    private async Task<T> CallAsync<T>(string verb, string file, Func<CancellationToken, Task<T>> call, TimeSpan extra, CancellationToken cancellation)
    {
        try
        {
            return await calls.RunAsync(call, extra, IsTransient, cancellation);
        }
        catch (AmazonS3Exception e) when (e.ErrorCode == "InvalidObjectState")
        {
            throw new ArchivedFileException(NameOf(file), e);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            var cause = BlobCalls.FindUntrusted(e) ?? BlobCalls.FindProxyRefusal(e) ?? Explain(e, verb);
            throw new IOException($"Cannot {verb} {NameOf(file)}: {cause}", e);
        }
    }

    private static bool IsTransient(Exception e) => BlobCalls.IsBroken(e) || e is AmazonUnmarshallingException
        || (e is AmazonServiceException failed && (BlobCalls.IsTransient((int)failed.StatusCode) || failed.ErrorCode is "RequestTimeout" or "BadDigest" or "InternalError"))
        || (e.InnerException is { } inner && IsTransient(inner));

    private string Explain(Exception e, string verb) => e switch
    {
        AmazonS3Exception { ErrorCode: "NoSuchBucket" } => $"there is no bucket '{bucket}'. Create it, or correct the name.",
        AmazonS3Exception { ErrorCode: "AuthorizationHeaderMalformed" or "PermanentRedirect" } => "the bucket is in another region. Set AWS_REGION to it.",
        AmazonS3Exception { ErrorCode: "SecondLevelDomainForbidden" or "PathStyleDomainForbidden" } =>
            $"the storage needs the bucket in the host name. Set {StyleVariable} to virtual.",
        AmazonS3Exception { StatusCode: HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden } refused =>
            $"the storage refuses the credentials ({refused.ErrorCode}). They must allow to {verb} the objects of the bucket.",
        AmazonS3Exception { StatusCode: HttpStatusCode.PreconditionFailed } => "it was replaced meanwhile. Run the command again.",
        AmazonS3Exception { StatusCode: >= HttpStatusCode.MultipleChoices } failed =>
            $"the storage answers with an error: {failed.ErrorCode} ({(int)failed.StatusCode}). What was whole before is kept.",
        _ when BlobCalls.IsBroken(e) =>
            $"{BlobCalls.MaxAttempts} attempts failed, the last with: {e.Message.TrimEnd('.')}. Check the network, AWS_REGION and AWS_ENDPOINT_URL_S3, and run the command again.",
        _ => $"{e.Message.TrimEnd('.')}{(e.InnerException is AmazonServiceException cause ? $": {cause.Message.TrimEnd('.')}" : "")}. Check the credentials, AWS_REGION and AWS_ENDPOINT_URL_S3.",
    };
}
