using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Testing;

/// <summary>A real nginx that runs the configuration of a page of the manual, and compresses as many do.</summary>
public static class NginxProxy
{
    public const string Subject = "CN=flags.example.com";

    private const string Program = "/usr/sbin/nginx";

    /// <summary>Returns when it listens. Its <c>certificate.pem</c> is for 127.0.0.1, and its one user is <c>ann:secret</c>.</summary>
    /// <param name="change">Of the page's configuration, after its port and files were replaced.</param>
    public static async Task<ChildProcess> StartAsync(
        string page, TempDirectory directory, int port, Func<string, string> change, CancellationToken stop)
    {
        if (!File.Exists(Program))
        {
            throw Needs.Skip(Needs.Package("nginx"));
        }

        var manual = string.Join('\n', Document.Read(page).Blocks().Single(block => block.Language == "nginx").Lines)
            .Replace("listen 8443", $"listen 127.0.0.1:{port}", StringComparison.Ordinal)
            .Replace("/etc/nginx/quicksilver", directory.Path, StringComparison.Ordinal);
        WriteFiles(directory, change(manual));
        var nginx = ChildProcess.StartFile(Program, ["-e", "stderr", "-c", directory.Sub("nginx.conf")]);
        await Eventually.TrueAsync(
            () => nginx.HasExited ? throw new InvalidOperationException(nginx.Errors) : ListensAsync(port, stop), "nginx", stop);
        return nginx;
    }

    private static void WriteFiles(TempDirectory directory, string configuration)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var now = TimeProvider.System.GetUtcNow();
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        using var certificate = new CertificateRequest(Subject, key, HashAlgorithmName.SHA256) { CertificateExtensions = { names.Build() } }
            .CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
        var temporary = "client_body proxy fastcgi uwsgi scgi".Split(' ').Select(kind => $"{kind}_temp_path {directory.Sub(kind)};");
        File.WriteAllText(directory.Sub("certificate.pem"), certificate.ExportCertificatePem());
        File.WriteAllText(directory.Sub("key.pem"), key.ExportPkcs8PrivateKeyPem());
        File.WriteAllText(directory.Sub("passwords"), "ann:{PLAIN}secret\n");
        File.WriteAllText(directory.Sub("quicksilver.conf"), configuration);
        File.WriteAllText(directory.Sub("nginx.conf"), $$"""
            daemon off; master_process off; pid {{directory.Sub("pid")}}; events {}
            http {
                access_log off; {{string.Concat(temporary)}}
                gzip on; gzip_types application/octet-stream; gzip_min_length 1;
                include quicksilver.conf;
            }
            """);
    }

    private static async Task<bool> ListensAsync(int port, CancellationToken stop)
    {
        using var probe = new TcpClient();
        try
        {
            await probe.ConnectAsync(IPAddress.Loopback, port, stop);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
