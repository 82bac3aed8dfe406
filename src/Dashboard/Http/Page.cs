using System.IO.Compression;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace Quicksilver.Dashboard;

/// <summary>The files of the page, which are in this assembly. They say nothing of a cluster, so everybody may have them.</summary>
internal sealed class Page
{
    private const string Folder = "wwwroot/";
    private const string Index = "index.html";

    private static readonly Dictionary<string, string> Types = new()
    {
        [".html"] = "text/html; charset=utf-8", [".js"] = "text/javascript; charset=utf-8", [".css"] = "text/css; charset=utf-8", [".json"] = "application/json",
        [".svg"] = "image/svg+xml", [".png"] = "image/png", [".ico"] = "image/x-icon", [".woff2"] = "font/woff2", [".txt"] = "text/plain; charset=utf-8",
    };

    private readonly Lazy<Dictionary<string, PageFile>> _files = new(() => typeof(Page).Assembly.GetManifestResourceNames()
        .Where(name => name.StartsWith(Folder, StringComparison.Ordinal)).ToDictionary(name => name[Folder.Length..], PageFile.Load));

    /// <param name="Packed">With gzip.</param>
    private sealed record PageFile(string Type, string Tag, byte[] Bytes, byte[] Packed)
    {
        public static PageFile Load(string name)
        {
            using var resource = typeof(Page).Assembly.GetManifestResourceStream(name)!;
            using var bytes = new MemoryStream();
            resource.CopyTo(bytes);
            using var packed = new MemoryStream();
            using (var gzip = new GZipStream(packed, CompressionLevel.SmallestSize))
            {
                gzip.Write(bytes.ToArray());
            }

            var content = bytes.ToArray();
            return new(Types.GetValueOrDefault(Path.GetExtension(name), "application/octet-stream"), $"\"{Convert.ToHexStringLower(SHA256.HashData(content)[..8])}\"", content, packed.ToArray());
        }
    }

    /// <param name="path">Below the dashboard, without a slash at its beginning.</param>
    public async Task AnswerAsync(HttpContext context, string path)
    {
        var response = context.Response;

        if (!_files.Value.TryGetValue(path.Length == 0 ? Index : path, out var file))
        {
            response.StatusCode = StatusCodes.Status404NotFound;
            response.ContentType = Types[".txt"];
            await response.WriteAsync("There is no such file.\n", context.RequestAborted).ConfigureAwait(false);
            return;
        }

        // Weak: it is the same with and without gzip.
        var tag = new EntityTagHeaderValue(file.Tag, isWeak: true);
        var asked = context.Request.GetTypedHeaders();
        response.Headers.ETag = tag.ToString();
        response.Headers.CacheControl = "no-cache";
        response.Headers.Vary = "Accept-Encoding";
        if (asked.IfNoneMatch.Any(known => known.Equals(EntityTagHeaderValue.Any) || known.Compare(tag, useStrongComparison: false)))
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        var isPacked = file.Packed.Length < file.Bytes.Length && asked.AcceptEncoding.Any(coding => coding.Value.Equals("gzip", StringComparison.OrdinalIgnoreCase) && coding.Quality != 0);
        response.ContentType = file.Type;
        response.Headers.ContentEncoding = isPacked ? "gzip" : default;
        var body = isPacked ? file.Packed : file.Bytes;
        response.ContentLength = body.Length;
        if (HttpMethods.IsGet(context.Request.Method))
        {
            await response.Body.WriteAsync(body, context.RequestAborted).ConfigureAwait(false);
        }
    }
}
