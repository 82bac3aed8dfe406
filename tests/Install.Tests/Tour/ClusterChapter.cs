namespace Quicksilver.Install.Tests.Tour;

/// <summary>The operator installs a secured hub and two regions on machines of their own.</summary>
internal sealed class ClusterChapter(Company company)
{
    public static readonly string[] Hub = ["hub-0", "hub-1", "hub-2"];

    private const string ByHand = "docs/security.md";

    private Manual Manual => company.Manual;

    public async Task RunAsync()
    {
        await company.Operator.RunAsync(
        [
            .. Manual.Block(ByHand, "qs certificates init"), .. Manual.Block(ByHand, "qs certificates application"),
            Manual.Command(ByHand, "export QUICKSILVER_GATEWAY"), Manual.Command(ByHand, "export QUICKSILVER_CERTIFICATE"),
        ]);
        await StartAsync(Hub);
        await StartAsync("eu-0", "eu-1", "us-0");
        await SeeHealthyAsync();
        var sources = Manual.Command("docs/maintenance.md", "qs replication status");
        await company.Operator.SeeAsync(sources, $"eu-1 +eu +{AddressOf("eu-0")}:");

        Assert.Equal("limited", await company.Operator.RunAsync("qs access certificates"));
        await company.Operator.RunAsync(Manual.Command("README.md", "keyspace create"));
        await WriteAsync();
        await ReadAsync();
    }

    /// <summary>Through the region us.</summary>
    public Task WriteAsync() => company.Operator.RunAsync(Manual.Command("README.md", "put flags"));

    /// <summary>At the node behind the relay of eu.</summary>
    public async Task ReadAsync() => Assert.Equal("on", await company.Operator.RunAsync(Manual.Command("README.md", "get flags")));

    public Task SeeHealthyAsync() => company.Operator.SeeAsync(Manual.Command(ByHand, "qs status"), [.. Hub, "eu-0", "eu-1", "us-0"]);

    /// <summary>As the systemd unit in the node's archive does, with the manual's environment file.</summary>
    public Task StartAsync(params string[] nodes) => Task.WhenAll(nodes.Select(node =>
    {
        var unit = File.ReadLines(company.PathOf("opt/quicksilver/infra/systemd/quicksilver@.service"))
            .Select(line => Manual.Localize(line.Replace("%i", node)).Split('=', 2)).ToLookup(line => line[0], line => line[^1]);
        var region = node.Split('-')[0];
        var settings = Manual.Block(ByHand, region == "hub" ? "Role=hub" : "Role=replica").Select(line => line.Split('=', 2) switch
        {
            ["Quicksilver__Address" and var key, _] => $"{key}={AddressOf(node)}",
            ["Quicksilver__Region" and var key, _] => $"{key}={region}",
            ["Quicksilver__Security__Certificate" and var key, var file] => $"{key}={Path.GetDirectoryName(file)}/{node}.pem",
            _ => line,
        });
        var command = string.Join(' ', [.. unit["Environment"], .. settings, .. unit["ExecStart"]]);
        return company.KeepAsync(node, company.OpenTerminal().Start(command), "is ready");
    }));

    private string AddressOf(string node) => Manual.Command(ByHand, $"qs certificates node {node}").Split("--host ")[1];
}
