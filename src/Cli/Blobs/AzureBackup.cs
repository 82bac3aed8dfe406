using System.Text;
using Azure;
using Azure.Identity;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Blobs.Specialized;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Cli.Blobs;

/// <summary>A backup in a container of Azure Blob Storage.</summary>
/// <param name="prefix">Of the names of its blobs: empty, or with a slash at its end.</param>
internal sealed class AzureBackup(BlobContainerClient container, string prefix, BlobCalls calls) : IBackupPlace
{
    /// <summary>As Azure's own tools call it.</summary>
    public const string ConnectionVariable = "AZURE_STORAGE_CONNECTION_STRING";

    /// <summary>Names a host outside of Azure's domains that may get the token of an identity.</summary>
    public const string HostVariable = "QUICKSILVER_AZURE_HOST";

    private const string Form = "https://ACCOUNT.blob.core.windows.net/CONTAINER/PREFIX";

    /// <summary>Source: the service's limit of a committed blob.</summary>
    private const int MaxBlocks = 50_000;

    /// <summary>So the service refuses a block that arrives damaged.</summary>
    private static readonly BlockBlobStageBlockOptions s_checked = new() { TransferValidation = new() { ChecksumAlgorithm = StorageChecksumAlgorithm.MD5 } };

    /// <summary>Of storage accounts: in the public cloud, with DNS zone endpoints, for the US government, and in China.</summary>
    private static readonly string[] s_domains = [".core.windows.net", ".storage.azure.net", ".core.usgovcloudapi.net", ".core.chinacloudapi.cn"];

    private readonly string _container = container.Uri.GetLeftPart(UriPartial.Path);

    public string Name => $"{_container}/{prefix}";

    /// <param name="url">Of the container, with the prefix and perhaps with a SAS. Without one the other credentials are used.</param>
    /// <param name="connection">Connection string with a key or SAS; null for the identity of the user, machine or pod.</param>
    /// <param name="trustedHost">Value of <see cref="HostVariable"/>.</param>
    public static AzureBackup At(string url, string? connection, string? trustedHost, BlobCalls calls)
    {
        // What comes after it may be a secret.
        var shown = url.Split('?')[0];
        if (!Uri.TryCreate(url, UriKind.Absolute, out var uri) || uri.UserInfo.Length > 0 || new BlobUriBuilder(uri) is not { BlobContainerName.Length: > 0 } address)
        {
            throw new FormatException($"This is not the URL of a container of Azure Blob Storage. Write {Form}.");
        }

        if (uri.Scheme != Uri.UriSchemeHttps && !uri.IsLoopback)
        {
            throw new FormatException($"'{shown}' would send all values readable by others. Write https://.");
        }

        var prefix = address.BlobName.Trim('/') is { Length: > 0 } name ? $"{name}/" : "";
        address.BlobName = "";
        if (uri.Query.Length > 0)
        {
            return uri.Query.Contains("sig=", StringComparison.Ordinal)
                ? new(new BlobContainerClient(address.ToUri(), Options()), prefix, calls)
                : throw new FormatException($"The SAS after '{shown}' has no signature (sig). Write the URL between single quotes: a shell ends it at '&'.");
        }

        if (string.IsNullOrEmpty(connection))
        {
            // The token is valid for every storage account that the identity may use.
            return Array.Exists(s_domains, domain => uri.IdnHost.EndsWith(domain, StringComparison.OrdinalIgnoreCase)) || uri.Host.Equals(trustedHost, StringComparison.OrdinalIgnoreCase)
                ? new(new BlobContainerClient(address.ToUri(), new DefaultAzureCredential(), Options()), prefix, calls)
                : throw new FormatException(
                    $"{uri.Host} is not a host of Azure Blob Storage, so it does not get your Azure token. For S3, write s3://BUCKET/PREFIX. "
                    + $"If it is your own name for a storage account, set {HostVariable}={uri.Host}.");
        }

        var known = Connect(connection).GetBlobContainerClient(address.BlobContainerName);
        return known.Uri.GetLeftPart(UriPartial.Path) == address.ToUri().GetLeftPart(UriPartial.Path)
            ? new(known, prefix, calls)
            : throw new FormatException($"{ConnectionVariable} is for {known.Uri.GetLeftPart(UriPartial.Authority)}, and not for '{shown}'. Correct the URL, or unset the variable.");
    }

    private static BlobServiceClient Connect(string connection)
    {
        try
        {
            return new(connection, Options());
        }
        catch (Exception e) when (e is FormatException or ArgumentException)
        {
            // Its message may have a part of the string.
            throw new FormatException($"{ConnectionVariable} is not a connection string of a storage account. Correct it, or unset it.");
        }
    }

    /// <summary>Time limits and retries are those of <see cref="BlobCalls"/>.</summary>
    private static BlobClientOptions Options() => new() { Retry = { MaxRetries = 0, NetworkTimeout = Timeout.InfiniteTimeSpan } };

    public string NameOf(string file) => Name + file;

    public IBackupPlace Below(string folder) => new AzureBackup(container, $"{prefix}{folder}/", calls);

    public IReadOnlyList<BackupFile> List(CancellationToken cancellation) =>
        BackupFile.List(Items(cancellation).Where(item => item.IsBlob).Select(item => item.Blob.Name[prefix.Length..]));

    public IReadOnlyList<string> Folders(CancellationToken cancellation) =>
        [.. Items(cancellation).Where(item => item.IsPrefix).Select(item => item.Prefix[prefix.Length..].TrimEnd('/'))];

    private List<BlobHierarchyItem> Items(CancellationToken cancellation)
    {
        var items = new List<BlobHierarchyItem>();
        string? next = null;
        do
        {
            var from = next;
            var page = CallAsync(
                "list", "",
                token => container.GetBlobsByHierarchyAsync(new GetBlobsByHierarchyOptions { Delimiter = "/", Prefix = prefix }, token).AsPages(from).FirstAsync(token).AsTask(),
                default, cancellation).GetAwaiter().GetResult();
            items.AddRange(page.Values);
            next = page.ContinuationToken;
        }
        while (!string.IsNullOrEmpty(next));
        return items;
    }

    public Stream Open(BackupFile file, CancellationToken cancellation)
    {
        var blob = container.GetBlobClient(prefix + file.Name);
        var found = CallAsync("read", file.Name, token => blob.GetPropertiesAsync(cancellationToken: token), default, cancellation).GetAwaiter().GetResult().Value;
        return new RangeStream(found.ContentLength, async (start, content) =>
        {
            async Task<byte[]> FetchAsync(CancellationToken token)
            {
                // All parts are of the same file, also if it is written again meanwhile.
                using var answer = (await blob.DownloadStreamingAsync(
                    new BlobDownloadOptions { Range = new(start, content.Length), Conditions = new() { IfMatch = found.ETag } }, token)).Value;
                return await BlobCalls.ReceiveAsync(answer.Content, content.Length, token);
            }

            BlobCalls.Deliver(await CallAsync("read", file.Name, FetchAsync, BlobCalls.TimeFor(content.Length), cancellation), content);
        });
    }

    public void Delete(BackupFile file, CancellationToken cancellation) =>
        CallAsync("delete", file.Name, token => container.DeleteBlobIfExistsAsync(prefix + file.Name, cancellationToken: token), default, cancellation).GetAwaiter().GetResult();

    /// <summary>Blocks belong to no blob before they are committed; the service deletes those that never are.</summary>
    public Task<IUpload> UploadAsync(string file, UploadMark? from, CancellationToken cancellation)
    {
        var blob = container.GetBlockBlobClient(prefix + file);

        // Another run that writes the same file has other blocks.
        var run = Path.GetRandomFileName();
        async Task<string> SendAsync(int number, ArraySegment<byte> content)
        {
            var id = Convert.ToBase64String(Encoding.ASCII.GetBytes($"{run}-{number:00000}"));
            await CallAsync(
                "write", file, token => blob.StageBlockAsync(id, new MemoryStream(content.Array!, content.Offset, content.Count, writable: false), s_checked, token),
                BlobCalls.TimeFor(content.Count), cancellation);
            return id;
        }

        return Task.FromResult<IUpload>(new PartUpload(from ?? new("", 0, [], default), MaxBlocks, SendAsync)
        {
            Join = blocks => CallAsync("write", file, token => blob.CommitBlockListAsync(blocks, cancellationToken: token), default, cancellation),
        });
    }

    /// <summary>Throws <see cref="IOException"/> for every error.</summary>
    /// <param name="verb">What is done with the file, for messages.</param>
    private async Task<T> CallAsync<T>(string verb, string file, Func<CancellationToken, Task<T>> call, TimeSpan extra, CancellationToken cancellation)
    {
        try
        {
            return await calls.RunAsync(call, extra, IsTransient, cancellation);
        }
        catch (RequestFailedException e) when (e.ErrorCode is "BlobArchived" or "BlobBeingRehydrated")
        {
            throw new ArchivedFileException(NameOf(file), e);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            var cause = BlobCalls.FindUntrusted(e) ?? BlobCalls.FindProxyRefusal(e) ?? Explain(e, verb);
            throw new IOException($"Cannot {verb} {NameOf(file)}: {cause}", e);
        }
    }

    private static bool IsTransient(Exception e) => e is not CredentialUnavailableException
        && (BlobCalls.IsBroken(e) || (e is RequestFailedException failed && (BlobCalls.IsTransient(failed.Status) || failed.ErrorCode == "Md5Mismatch")));

    private string Explain(Exception e, string verb) => e switch
    {
        // Their messages are long, and only they know what was sent.
        RequestFailedException { Status: 401 or 403 } refused =>
            $"the storage refuses the credentials ({refused.ErrorCode ?? "no reason given"}). A SAS of the container must allow to {verb}; an identity needs the role Storage Blob Data Contributor.",
        RequestFailedException { ErrorCode: "ContainerNotFound" } => $"there is no container {_container}. Create it, or correct the URL.",
        RequestFailedException { Status: 412 } => "it was replaced meanwhile. Run the command again.",
        RequestFailedException { Status: > 0 } failed => $"the storage answers with an error: {failed.ErrorCode ?? "status"} ({failed.Status}). What was whole before is kept.",
        CredentialUnavailableException => $"there are no credentials. Add a SAS to the URL, set {ConnectionVariable}, or sign in with 'az login'.",
        AuthenticationFailedException => $"the identity gets no token: {e.Message.Split('\n')[0].TrimEnd('.', ' ', '\r')}.",
        _ when BlobCalls.IsBroken(e) =>
            $"{BlobCalls.MaxAttempts} attempts failed, the last with: {e.Message.TrimEnd('.')}. Check the network and the name of the account, and run the command again.",
        _ => $"{e.Message.TrimEnd('.')}. Check the URL and the credentials.",
    };
}
