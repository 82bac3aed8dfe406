using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Upgrade.Tests.Year;

/// <summary>One machine of a <see cref="Site"/>: a home directory, the two programs, and a node under the rules of the unit.</summary>
internal sealed class Computer
{
    private readonly Site _site;
    private readonly string _home;
    private readonly Dictionary<string, string> _variables;
    private int _earlierLines;

    public Computer(Site site, string home, string region, Place place)
    {
        (_site, _home, Region, Place, Programs) = (site, home, region, place, site.Programs);
        _variables = new(HostPrograms.Runtime)
        {
            ["HOME"] = home, ["QUICKSILVER_LOGIN"] = "", ["XDG_CONFIG_HOME"] = "", ["QUICKSILVER_RETRY_EXIT_CODE"] = "75",
            ["PATH"] = $"{Directory.CreateDirectory(PathOf("bin")).FullName}:{Environment.GetEnvironmentVariable("PATH")}",
        };
        Install(Programs);
        Service = new(
            [.. site.Under, "quicksilver", "--config", PathOf("node/settings.json")], _variables, PathOf("log"), ServiceRules.OfUnit(),
            exit => site.Say($"{this} {exit}"));
    }

    /// <summary>The name that <c>init</c> or <c>join</c> has printed.</summary>
    public string Node { get; private set; } = "new";

    public string Region { get; }

    public bool IsHub => Region == "hub";

    public Place Place { get; set; }

    public Programs Programs { get; private set; }

    public Service Service { get; }

    public bool IsLost { get; private set; }

    /// <summary>The last <c>init</c> or <c>join</c>, which configuration management would repeat.</summary>
    public string Setup { get; private set; } = "";

    /// <summary>The programs that ran <see cref="Setup"/>.</summary>
    public Programs? SetUpBy { get; private set; }

    /// <summary>The output of the node since the machine last started it.</summary>
    public string Log => string.Join('\n', Service.Log.Skip(_earlierLines));

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public string PathOf(string file) => Path.Combine(_home, file);

    /// <summary>Switches the links. A running node keeps its program until its next start.</summary>
    public void Install(Programs programs)
    {
        Array.ForEach(Directory.GetFiles(PathOf("bin")), File.Delete);
        File.CreateSymbolicLink(PathOf("bin/quicksilver"), programs.Node);
        File.CreateSymbolicLink(PathOf("bin/qs"), programs.Qs);
        Programs = programs;
    }

    public async Task<QsResult> TryAsync(string command)
    {
        await using var shell = ChildProcess.StartFile(_site.Under[0], [.. _site.Under[1..], "bash", "-ec", command], _variables, _home);
        return new(command, await shell.WaitAsync(Stop), shell.Output, shell.Errors);
    }

    /// <summary>Runs a command, which must succeed.</summary>
    public async Task<string> RunAsync(string command)
    {
        _site.Say($"{this}$ {Regex.Replace(command, @"join \S{40,}", "join TOKEN")}");
        return (await TryAsync(command.StartsWith("qs ", StringComparison.Ordinal) ? $"{command} --timeout 90" : command)).Success().Trim();
    }

    /// <summary>Runs <c>init</c> or <c>join</c>. The node is then started if it is down, and restarted if the command says so.</summary>
    public async Task<string> SetUpAsync(string command)
    {
        command = command.Replace(" ADDRESS", $" {Place.Address}");
        var output = await RunAsync(command.Contains("--directory") ? command : $"{command} --directory node");
        (Setup, SetUpBy, Node) = (command, Programs, Regex.Match(output, @"This machine is (\S+) of").Groups[1].Value);
        Assert.True(Node != "", output);
        if (!Service.IsRunning || output.Contains("restart", StringComparison.OrdinalIgnoreCase))
        {
            await RestartAsync();
        }

        return output;
    }

    public async Task RestartAsync()
    {
        await Service.StopAsync();
        _earlierLines = Service.Log.Length;
        Service.Start();
    }

    public Task WaitForLogAsync(string pattern) =>
        Eventually.TrueAsync(() => Regex.IsMatch(Log, pattern), $"'{pattern}' from {this}", Stop, 2 * Eventually.Deadline);

    public Task WaitUntilReadyAsync() => WaitForLogAsync("is ready");

    public async Task LoseAsync()
    {
        await Service.KillAsync();
        if (!IsLost)
        {
            IsLost = true;
            Directory.Delete(_home, recursive: true);
        }
    }

    /// <summary>Gives the certificate the dates that it has after the machine was off for more than its lifetime.</summary>
    public void AgeCertificate(string authorityKey)
    {
        var file = PathOf("node/certificates/node.pem");
        using var own = X509Certificate2.CreateFromPem(File.ReadAllText(file));
        using var key = ECDsa.Create();
        key.ImportFromPem(File.ReadAllText(authorityKey));
        var request = new CertificateRequest(own.SubjectName, own.PublicKey, HashAlgorithmName.SHA256);
        own.Extensions.ToList().ForEach(request.CertificateExtensions.Add);
        var end = TimeProvider.System.GetUtcNow().AddMinutes(-1);
        using var aged = request.Create(
            own.IssuerName, X509SignatureGenerator.CreateForECDsa(key), end.AddYears(-1), end, RandomNumberGenerator.GetBytes(16));
        File.WriteAllText(file, aged.ExportCertificatePem());
    }

    public override string ToString() => $"{Node}@{Place.Address}";
}
