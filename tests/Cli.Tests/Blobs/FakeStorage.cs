using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Xml.Linq;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;

namespace Quicksilver.Cli.Tests.Blobs;

internal enum Fault
{
    None,

    /// <summary>Never answers; a download stops in the middle.</summary>
    Stall,

    /// <summary>Closes the connection; that of a download in the middle.</summary>
    Cut,
    Busy,
    Denied,
    Archived,

    /// <summary>As Alibaba OSS rejects a bucket in the path.</summary>
    WrongStyle,
}

/// <summary>
/// A blob storage in memory, on a loopback port, that fails when a test says so. It speaks what backups need of S3 (<c>/backups</c>), Azure
/// (<c>/account/backups</c>) and AWS STS (<c>/</c>). Like the strictest storages, it rejects parts with signed chunks or without a checksum.
/// </summary>
internal sealed class FakeStorage : IAsyncDisposable
{
    public const string RoleKey = "ASIAROLE";

    private readonly ConcurrentDictionary<string, byte[]> _parts = new();
    private WebApplication _server = null!;

    public ConcurrentDictionary<string, byte[]> Blobs { get; } = new();

    /// <summary>Advances by an hour when a request stalls.</summary>
    public FakeTimeProvider Time { get; } = new();

    public Func<HttpRequest, Fault> FaultOf { get; set; } = _ => Fault.None;

    public string Url => _server.Urls.Single();

    public string AzurePlace => $"{Url}/account/backups/prod?sv=2025-01-05&sig=SECRET";

    public static async Task<FakeStorage> StartAsync()
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var storage = new FakeStorage { _server = builder.Build() };
        storage._server.Run(storage.AnswerAsync);
        await storage._server.StartAsync();
        return storage;
    }

    private async Task AnswerAsync(HttpContext context)
    {
        var (request, response) = (context.Request, context.Response);
        var isAzure = request.Path.StartsWithSegments("/account");
        var key = request.Path.Value!.Split("/backups", 2) is [_, var rest] ? rest.TrimStart('/') : "";
        using var body = new MemoryStream();
        await request.Body.CopyToAsync(body);
        var fault = FaultOf(request);
        var isDownload = request.Method == "GET" && key.Length > 0;
        response.Headers.ETag = "\"1\"";
        await (fault switch
        {
            Fault.Busy => RefuseAsync(response, 503, "SlowDown"),
            Fault.Denied => RefuseAsync(response, 403, "AccessDenied"),
            Fault.WrongStyle => RefuseAsync(response, 403, "SecondLevelDomainForbidden"),
            Fault.Archived => isAzure ? RefuseAsync(response, 409, "BlobArchived") : RefuseAsync(response, 403, "InvalidObjectState"),
            _ when request.Method == "HEAD" && fault == Fault.None && !Blobs.ContainsKey(key) =>
                RefuseAsync(response, 404, isAzure ? "BlobNotFound" : "NoSuchKey"),
            _ when isDownload => DownloadAsync(context, Blobs[key], fault),
            Fault.Stall or Fault.Cut => BreakAsync(context, fault),
            _ when request.Path == "/" && request.Method == "POST" => AssumeRoleAsync(response, body.ToArray()),
            _ when request.Method == "GET" => ListAsync(response, request.Query["prefix"].ToString(), isAzure),
            _ => ChangeAsync(request, response, key, body.ToArray(), isAzure),
        });
    }

    private static Task RefuseAsync(HttpResponse response, int status, string code)
    {
        response.StatusCode = status;
        response.Headers["x-ms-error-code"] = code;
        return response.HttpContext.Request.Method == "HEAD" ? Task.CompletedTask : XmlAsync(response, $"<Error><Code>{code}</Code><Message>Refused.</Message></Error>");
    }

    private static Task XmlAsync(HttpResponse response, string xml)
    {
        response.ContentType = "application/xml";
        return response.WriteAsync(xml);
    }

    private async Task BreakAsync(HttpContext context, Fault fault)
    {
        if (fault == Fault.Stall)
        {
            Time.Advance(TimeSpan.FromHours(1));
            await Task.Delay(Timeout.Infinite, context.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        context.Abort();
    }

    private async Task DownloadAsync(HttpContext context, byte[] blob, Fault fault)
    {
        var (start, end) = RangeOf(context.Request);
        var response = context.Response;
        (response.StatusCode, response.ContentLength, response.Headers.ContentRange) = (206, end - start, $"bytes {start}-{end - 1}/{blob.Length}");
        await response.Body.WriteAsync(blob.AsMemory(start..(fault == Fault.None ? end : (start + end) / 2)));

        // For a cut it is enough to return: the server closes a connection whose answer is too short, after it has sent that.
        if (fault == Fault.Stall)
        {
            await BreakAsync(context, fault);
        }
    }

    private static (int Start, int End) RangeOf(HttpRequest request)
    {
        var range = $"{request.Headers.Range}{request.Headers["x-ms-range"]}"["bytes=".Length..].Split('-');
        return (int.Parse(range[0], CultureInfo.InvariantCulture), int.Parse(range[1], CultureInfo.InvariantCulture) + 1);
    }

    private static Task AssumeRoleAsync(HttpResponse response, byte[] form)
    {
        var action = System.Web.HttpUtility.ParseQueryString(System.Text.Encoding.ASCII.GetString(form))["Action"];
        return XmlAsync(
            response,
            $"<{action}Response><{action}Result><Credentials><AccessKeyId>{RoleKey}</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>"
            + $"<Expiration>2099-01-01T00:00:00Z</Expiration></Credentials><AssumedRoleUser><Arn>arn:aws:sts::123456789012:assumed-role/backup/qs</Arn>"
            + $"<AssumedRoleId>i</AssumedRoleId></AssumedRoleUser></{action}Result></{action}Response>");
    }

    /// <summary>One name on each page.</summary>
    private Task ListAsync(HttpResponse response, string prefix, bool isAzure)
    {
        var query = response.HttpContext.Request.Query;
        var names = Blobs.Keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal))
            .Select(key => key.IndexOf('/', prefix.Length) is >= 0 and var slash ? key[..(slash + 1)] : key).Distinct()
            .Where(name => string.CompareOrdinal(name, $"{query["marker"]}{query["continuation-token"]}") > 0).Order(StringComparer.Ordinal).ToList();
        var next = names.Count > 1 ? names[0] : "";
        var item = names is not [var first, ..] ? "" : (isAzure, first.EndsWith('/')) switch
        {
            (true, true) => $"<BlobPrefix><Name>{first}</Name></BlobPrefix>",
            (true, false) => $"<Blob><Name>{first}</Name><Properties><Etag>1</Etag></Properties></Blob>",
            (false, true) => $"<CommonPrefixes><Prefix>{first}</Prefix></CommonPrefixes>",
            (false, false) => $"<Contents><Key>{first}</Key></Contents>",
        };
        return XmlAsync(response, isAzure
            ? $"<EnumerationResults ServiceEndpoint=\"{Url}\" ContainerName=\"backups\"><Blobs>{item}</Blobs><NextMarker>{next}</NextMarker></EnumerationResults>"
            : $"<ListBucketResult>{item}<NextContinuationToken>{next}</NextContinuationToken></ListBucketResult>");
    }

    private Task ChangeAsync(HttpRequest request, HttpResponse response, string key, byte[] body, bool isAzure)
    {
        var part = $"{request.Query["partNumber"]}{request.Query["blockid"]}";
        response.StatusCode = isAzure && request.Method == "PUT" ? 201 : 200;
        if (request.Method == "HEAD")
        {
            response.ContentLength = Blobs[key].Length;
        }
        else if (request.Method == "DELETE")
        {
            _ = request.Query.ContainsKey("uploadId") || Blobs.TryRemove(key, out _);
            response.StatusCode = isAzure ? 202 : 204;
        }
        else if (request.Query.ContainsKey("uploads"))
        {
            return XmlAsync(response, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>");
        }
        else if (part.Length > 0)
        {
            if (request.Headers["x-amz-content-sha256"].ToString().StartsWith("STREAMING", StringComparison.Ordinal)
                || request.Headers.ContentMD5 != Convert.ToBase64String(MD5.HashData(body)))
            {
                return RefuseAsync(response, 400, "InvalidRequest");
            }

            _parts[$"{key} {part}"] = body;
        }
        else
        {
            var listed = XDocument.Load(new MemoryStream(body)).Descendants().Where(element => element.Name.LocalName is "PartNumber" or "Latest");
            Blobs[key] = [.. listed.SelectMany(element => _parts[$"{key} {element.Value}"])];
            return isAzure ? Task.CompletedTask : XmlAsync(response, "<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>");
        }

        return Task.CompletedTask;
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();
}
