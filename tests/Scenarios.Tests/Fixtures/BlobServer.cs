using System.Net.Sockets;
using Amazon.S3;
using Azure.Storage.Blobs;
using Azure.Storage.Sas;
using Quicksilver.Cli.Blobs;
using Quicksilver.Cluster;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>A real server of blob storage on loopback ports, with an empty container: Azurite for Azure, SeaweedFS for S3.</summary>
internal sealed class BlobServer : IAsyncDisposable
{
    private const string Container = "backups";
    private const string S3Key = "not-a-secret";

    private static readonly string s_seaweed = Repository.PathOf("artifacts", "seaweedfs");

    private static readonly BlobCalls s_calls = new(TimeSpan.FromSeconds(60), TimeProvider.System);

    private readonly TempDirectory _directory = new();
    private ChildProcess? _process;
    private int _ports;

    /// <summary>What nobody may read in an output.</summary>
    public string Secret { get; private set; } = S3Key;

    /// <summary>The place of a backup, as somebody types it.</summary>
    public string Place { get; private set; } = $"s3://{Container}/prod";

    /// <summary>The same backup with other credentials, where there are such.</summary>
    public IBackupPlace Other { get; private set; } = null!;

    /// <summary>What is missing to run one, or null.</summary>
    public static string? Missing(string kind) => kind == "Azure" ? Azurite.Missing
        : File.Exists(Path.Combine(s_seaweed, "bin", "weed")) || Array.Exists((Environment.GetEnvironmentVariable("PATH") ?? "").Split(':'), path => File.Exists(Path.Combine(path, "micromamba"))) ? null
        : "micromamba (from conda-forge), which installs SeaweedFS";

    public static async Task<BlobServer> StartAsync(string kind, CancellationToken stop)
    {
        var server = new BlobServer();
        try
        {
            await (kind == "Azure" ? server.StartAzureAsync(stop) : server.StartS3Async(stop));
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    private async Task StartAzureAsync(CancellationToken stop)
    {
        var port = Ports.Free();
        await StartAsync(await Azurite.InstallAsync(port, _directory.Path, stop), port, stop);
        var endpoint = $"http://127.0.0.1:{port}/{Azurite.Account}";
        var connection = $"AccountName={Azurite.Account};AccountKey={Azurite.Key};BlobEndpoint={endpoint}";
        var container = new BlobContainerClient(connection, Container);
        await container.CreateAsync(cancellationToken: stop);
        var sas = container.GenerateSasUri(
            BlobContainerSasPermissions.Read | BlobContainerSasPermissions.Write | BlobContainerSasPermissions.List, TimeProvider.System.GetUtcNow().AddDays(1));
        Place = $"{endpoint}/{Container}/prod{sas.Query}";
        Secret = sas.Query[(sas.Query.IndexOf("sig=", StringComparison.Ordinal) + 4)..];
        Other = AzureBackup.At($"{endpoint}/{Container}/prod/", connection, null, s_calls);
    }

    private async Task StartS3Async(CancellationToken stop)
    {
        if (!File.Exists(Path.Combine(s_seaweed, "bin", "weed")))
        {
            await using var install = ChildProcess.StartFile("micromamba", ["create", "-y", "-p", s_seaweed, "-c", "conda-forge", "seaweedfs=4.18"]);
            Assert.True(await install.WaitAsync(stop, TimeSpan.FromMinutes(10)) == 0, install.Errors);
        }

        var access = _directory.Sub("access.json");
        await File.WriteAllTextAsync(
            access, $$"""{"identities":[{"name":"qs","credentials":[{"accessKey":"qs","secretKey":"{{S3Key}}"}],"actions":["Admin","Read","Write","List"]}]}""", stop);
        var ports = _ports = Ports.FreeRange(8);
        await StartAsync(
            [
                Path.Combine(s_seaweed, "bin", "weed"), "server", $"-dir={_directory.Path}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.volumeSizeLimitMB=64",
                $"-master.port={ports}", $"-master.port.grpc={ports + 1}", $"-volume.port={ports + 2}", $"-volume.port.grpc={ports + 3}",
                "-filer", $"-filer.port={ports + 4}", $"-filer.port.grpc={ports + 5}",
                "-s3", $"-s3.port={ports + 6}", $"-s3.port.grpc={ports + 7}", "-s3.port.iceberg=0", $"-s3.config={access}",
            ],
            ports + 6, stop);

        // 'qs' runs in this process. Credentials are there, so the library asks no machine for them.
        foreach (var (name, value) in new[]
        {
            ("AWS_ENDPOINT_URL_S3", $"http://127.0.0.1:{ports + 6}"), ("AWS_REGION", "us-east-1"), ("AWS_ACCESS_KEY_ID", "qs"), ("AWS_SECRET_ACCESS_KEY", S3Key),
            ("AWS_EC2_METADATA_DISABLED", "true"),
        })
        {
            Environment.SetEnvironmentVariable(name, value);
        }

        using var client = new AmazonS3Client("qs", S3Key, S3Backup.ConfigurationOf($"http://127.0.0.1:{ports + 6}", region: null));
        await Eventually.TrueAsync(
            async () =>
            {
                try
                {
                    await client.PutBucketAsync(Container, stop);
                    return true;
                }
                catch (AmazonS3Exception)
                {
                    // It listens before all of its parts are there.
                    return false;
                }
            },
            "a bucket", stop);
        Other = S3Backup.At(Place, s_calls);
    }

    private async Task StartAsync(string[] command, int port, CancellationToken stop)
    {
        _process = ChildProcess.StartFile(command[0], command[1..]);
        await Eventually.TrueAsync(
            async () =>
            {
                try
                {
                    using var socket = new TcpClient();
                    await socket.ConnectAsync("127.0.0.1", port, stop);
                    return true;
                }
                catch (SocketException)
                {
                    return _process.HasExited ? throw new InvalidOperationException($"{command[0]} ended: {_process.Errors}") : false;
                }
            },
            $"{command[0]} on port {port}", stop);
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            await _process.DisposeAsync();
        }

        // SeaweedFS leaves its sockets, wherever its data is.
        foreach (var port in _ports > 0 ? Enumerable.Range(_ports, 8) : [])
        {
            foreach (var socket in Directory.GetFiles("/tmp", $"seaweedfs-*-{port}.sock"))
            {
                File.Delete(socket);
            }
        }

        _directory.Dispose();
    }
}
