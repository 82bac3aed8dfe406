using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Amazon.S3;
using Quicksilver.Cli.Blobs;
using Quicksilver.Cli.Tests.Live;
using Quicksilver.Cluster;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Blobs;

/// <summary>
/// Goal: a request to blob storage succeeds despite transient faults, or ends with an error that names the cause. Method: the real libraries against
/// <see cref="FakeStorage"/>, whose clock advances only while a request stalls.
/// </summary>
public sealed class BlobFaultTests : IAsyncLifetime
{
    private const string State = "state-0000000000000007";

    private readonly TempDirectory _directory = new();
    private FakeStorage _storage = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _storage = await FakeStorage.StartAsync();

    private IBackupPlace Place(string kind)
    {
        var calls = new BlobCalls(TimeSpan.FromSeconds(10), _storage.Time) { FirstPause = TimeSpan.Zero };
        if (kind == "Azure")
        {
            return AzureBackup.At(_storage.AzurePlace, null, null, calls);
        }

        // The library's own retries pause in real time.
        var configuration = S3Backup.ConfigurationOf(_storage.Url, region: null);
        (configuration.MaxErrorRetry, configuration.MaxStaleConnectionRetries) = (0, 0);
        return new S3Backup(new AmazonS3Client("key", "secret", configuration), "backups", "prod/", calls);
    }

    private static byte[] ReadAll(IBackupPlace place)
    {
        using var stream = place.Open(place.List(Stop)[0], Stop);
        using var all = new MemoryStream();
        stream.CopyTo(all);
        return all.ToArray();
    }

    [Theory]
    [InlineData("S3")]
    [InlineData("Azure")]
    public async Task Every_request_is_retried_after_it_stalls_is_cut_and_is_refused(string kind)
    {
        var requests = 0;
        Fault[] faults = [Fault.Stall, Fault.Cut, Fault.Busy, Fault.None];
        _storage.FaultOf = _ => faults[(Interlocked.Increment(ref requests) - 1) % faults.Length];
        var content = new byte[100_000];
        new Random(1).NextBytes(content);
        var root = Place(kind);
        var place = root.Below("folder");
        await place.WriteAsync(State, file => file.WriteAsync(content, Stop).AsTask(), Stop);
        Assert.Equal(content, _storage.Blobs[$"prod/folder/{State}"]);
        Assert.Equal(content, ReadAll(place));
        Assert.Equal(["folder"], root.Folders(Stop));
        place.Delete(place.List(Stop)[0], Stop);
        Assert.Empty(_storage.Blobs);
    }

    [Theory]
    [InlineData("S3")]
    [InlineData("Azure")]
    public async Task Another_process_resumes_an_upload_from_its_mark(string kind)
    {
        const int Marked = 17 << 20;
        var content = new byte[Marked + 1_000];
        new Random(1).NextBytes(content);
        UploadMark mark;
        await using (var first = await Place(kind).UploadAsync(State, null, Stop))
        {
            first.Content.Write(content, 0, Marked);
            await first.Content.FlushAsync(Stop);
            mark = first.Mark();
        }

        Assert.Equal((16 << 20, 1 << 20), (mark.StoredBytes, mark.Rest.Length));
        await using var second = await Place(kind).UploadAsync(State, mark, Stop);
        second.Content.Write(content.AsSpan((int)second.Content.Position));
        await second.CompleteAsync();
        Assert.True(content.AsSpan().SequenceEqual(_storage.Blobs[$"prod/{State}"]));
    }

    [Theory]
    [InlineData("S3")]
    [InlineData("Azure")]
    public void Lasting_fault_of_a_download_is_named_after_a_limited_number_of_attempts(string kind)
    {
        _storage.Blobs[$"prod/{State}"] = new byte[1_000];

        // Within one attempt, the library of Azure resumes a cut download 5 times.
        var cuts = BlobCalls.MaxAttempts * (kind == "Azure" ? 6 : 1);
        foreach (var (fault, attempts, cause) in new[]
        {
            (Fault.Stall, BlobCalls.MaxAttempts, "--timeout"), (Fault.Cut, cuts, "attempts failed"), (Fault.Busy, BlobCalls.MaxAttempts, "SlowDown (503)"),
            (Fault.Denied, 1, "refuses the credentials"), (Fault.Archived, 1, "archive tier"),
        })
        {
            var seen = 0;
            _storage.FaultOf = request => request.Method == "GET" && request.Path.Value!.EndsWith(State, StringComparison.Ordinal) && Interlocked.Increment(ref seen) > 0 ? fault : Fault.None;
            var failed = Assert.ThrowsAny<IOException>(() => ReadAll(Place(kind)));
            Assert.Contains(cause, failed.Message, StringComparison.Ordinal);
            Assert.Contains(State, failed.Message, StringComparison.Ordinal);
            Assert.DoesNotContain("SECRET", failed.Message, StringComparison.Ordinal);
            Assert.Equal((fault, attempts, fault == Fault.Archived), (fault, seen, failed is ArchivedFileException));
        }
    }

    [Fact]
    public async Task An_untrusted_certificate_of_the_storage_is_named()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var now = TimeProvider.System.GetUtcNow();
        using var certificate =
            new CertificateRequest("CN=storage", key, HashAlgorithmName.SHA256).CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var url = new UriBuilder(_storage.AzurePlace) { Scheme = "https", Port = ((IPEndPoint)listener.LocalEndpoint).Port }.ToString();
        await using var errors = new StringWriter();
        var running = Task.Run(() => QsCommand.RunAsync(["backup", "verify", url, "--timeout", "60"], Stream.Null, errors), Stop);

        // One handshake only: a second attempt would wait for its timeout.
        await using var tls = new SslStream(new NetworkStream(await listener.AcceptSocketAsync(Stop), ownsSocket: true));
        _ = await Record.ExceptionAsync(() => tls.AuthenticateAsServerAsync(certificate));
        Assert.Equal(ExitCodes.Error, await running.WaitAsync(Eventually.Deadline, Stop));
        Assert.Contains("the certificate of the storage is not trusted", errors.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Qs_ends_with_an_error_if_the_storage_is_silent()
    {
        _storage.FaultOf = _ => Fault.Stall;
        await using var errors = new StringWriter();
        Assert.Equal(ExitCodes.Error, await QsCommand.RunAsync(["backup", "verify", _storage.AzurePlace, "--timeout", "0.1"], Stream.Null, errors));
        Assert.Contains("no complete answer within 0.5 s", errors.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Qs_writes_regular_states_to_blob_storage_prunes_it_and_restores_from_it()
    {
        // Not the shared node, which has the large values of other tests.
        await using var node = new LiveNode();
        await node.InitializeAsync();
        async Task<(string? File, int Deleted)> BackUpAsync(string fullEvery, string keep)
        {
            await node.KeyspaceAsync();
            var run = await node.QsAsync("backup", _storage.AzurePlace, "--full-every", fullEvery, "--keep", keep, "--json");
            Assert.Equal(0, run.Code);
            Assert.Matches(keep == "0s" ? "^qs: warning: --keep 0s deletes every file before the newest state[^\n]*\n$" : "^$", run.Errors);
            using var json = JsonDocument.Parse(run.Output);
            return (json.RootElement.GetProperty("file").GetString()!.Split("/prod/")[1].Split('-')[0], json.RootElement.GetProperty("deleted").GetInt32());
        }

        Assert.Equal(("state", 0), await BackUpAsync("7d", "0s"));
        Assert.Equal(("changes", 0), await BackUpAsync("7d", "0s"));
        Assert.Equal(("state", 0), await BackUpAsync("0s", "30d"));
        Assert.Equal(("changes", 3), await BackUpAsync("7d", "0s"));
        var restore = await node.QsAsync("restore", "--accept-loss", _storage.AzurePlace, _directory.Sub("data"));
        Assert.Equal((0, ""), (restore.Code, restore.Errors));

        _storage.FaultOf = request => request.Method == "DELETE" ? Fault.Denied : Fault.None;
        var refused = await node.QsAsync("backup", _storage.AzurePlace, "--full", "--keep", "0s");
        Assert.Equal(ExitCodes.Error, refused.Code);
        Assert.Matches("is complete up to revision .* must allow to delete", refused.Errors);
    }

    /// <summary>In a process of its own, because the library reads the environment once.</summary>
    [Theory]
    [InlineData("profile")]
    [InlineData("web identity")]
    [InlineData("refused")]
    public async Task Qs_assumes_an_AWS_role_or_says_why_it_cannot(string how)
    {
        const string Role = "arn:aws:iam::123456789012:role/backup";
        await File.WriteAllTextAsync(
            _directory.Sub("config"), $"[profile base]\naws_access_key_id=AKIABASE\naws_secret_access_key=s\n[profile role]\nrole_arn={Role}\nsource_profile=base\n", Stop);
        await File.WriteAllTextAsync(_directory.Sub("token"), "token", Stop);
        var signatures = new ConcurrentQueue<string>();
        _storage.FaultOf = request =>
        {
            signatures.Enqueue(request.Headers.Authorization.ToString());
            return how == "refused" ? Fault.Denied : Fault.None;
        };

        // An empty environment, in which even a request that ignores the endpoints goes to the local server.
        await using var qs = ChildProcess.StartFile(
            "env",
            [
                "-i", $"HOME={_directory.Path}", $"DOTNET_ROOT={Path.GetFullPath("../../..", System.Runtime.InteropServices.RuntimeEnvironment.GetRuntimeDirectory())}",
                "DOTNET_EnableDiagnostics=0", "AWS_EC2_METADATA_DISABLED=true", $"AWS_ENDPOINT_URL={_storage.Url}", $"HTTPS_PROXY={_storage.Url}", "AWS_DEFAULT_REGION=eu-north-1",
                .. how == "web identity"
                    ? new[] { $"AWS_ROLE_ARN={Role}", $"AWS_WEB_IDENTITY_TOKEN_FILE={_directory.Sub("token")}" }
                    : ["AWS_PROFILE=role", $"AWS_CONFIG_FILE={_directory.Sub("config")}"],
                Path.Combine(AppContext.BaseDirectory, "..", "..", "Quicksilver.Cli", new DirectoryInfo(AppContext.BaseDirectory).Name, "qs"),
                "backup", "verify", "s3://backups/prod", "--timeout", LiveNode.Patience,
            ]);
        var code = await qs.WaitAsync(Stop);
        Assert.True(code == (how == "refused" ? ExitCodes.Error : ExitCodes.NotFound), $"{code}: {qs.Errors}");
        Assert.Matches(how == "refused" ? "AKIABASE/[0-9]+/eu-north-1/sts/" : $"{FakeStorage.RoleKey}/[0-9]+/eu-north-1/s3/", signatures.Last());
        Assert.Contains(how == "refused" ? Role : "has no backup", qs.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public void A_storage_that_needs_the_bucket_in_the_host_name_works_with_the_switch_that_its_error_names()
    {
        var port = new Uri(_storage.Url).Port;
        _storage.FaultOf = request => request.Host.Host == "backups.localhost" ? Fault.None : Fault.WrongStyle;
        IReadOnlyList<BackupFile> List(string? style)
        {
            // The storage is also the proxy, so that no name is resolved.
            var configuration = S3Backup.ConfigurationOf($"http://localhost:{port}", region: null, style);
            (configuration.ProxyHost, configuration.ProxyPort) = ("127.0.0.1", port);
            using var client = new AmazonS3Client("key", "secret", configuration);
            return new S3Backup(client, "backups", "prod/", new(TimeSpan.FromSeconds(10), _storage.Time)).List(Stop);
        }

        _storage.Blobs[$"prod/{State}"] = [1];
        Assert.Contains(
            $"Set {S3Backup.StyleVariable} to virtual", Assert.Throws<IOException>(() => List(null)).Message, StringComparison.Ordinal);
        Assert.Single(List("virtual"));
        Assert.Contains(S3Backup.StyleVariable, Assert.Throws<FormatException>(() => List("dns")).Message, StringComparison.Ordinal);
    }

    /// <summary>Only the settings: no client is created.</summary>
    [Theory]
    [InlineData("https://oss-cn-hangzhou.aliyuncs.com", null, false)]
    [InlineData("https://cos.ap-beijing.myqcloud.com", null, false)]
    [InlineData("https://cos.ap-beijing.myqcloud.com", "Path", true)]
    [InlineData("https://minio.example", null, true)]
    public void The_addressing_style_follows_the_endpoint_unless_it_is_set(string endpoint, string? style, bool isPath) =>
        Assert.Equal(isPath, S3Backup.ConfigurationOf(endpoint, "region", style).ForcePathStyle);

    [Theory]
    [InlineData("AWSSDK.SSO")]
    [InlineData("AWSSDK.SSOOIDC")]
    public void Library_for_single_sign_on_can_be_loaded(string name) => Assert.Equal(name, System.Reflection.Assembly.Load(name).GetName().Name);

    public async ValueTask DisposeAsync()
    {
        await _storage.DisposeAsync();
        _directory.Dispose();
    }
}
