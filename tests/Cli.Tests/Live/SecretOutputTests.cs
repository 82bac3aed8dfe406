namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: a secret that is redirected into a file is private. Method: a shell with the usual umask, and the file's mode.</summary>
public sealed class SecretOutputTests(LiveNode node) : IClassFixture<LiveNode>
{
    private const string Patient = $"--timeout {LiveNode.Patience}";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData($"qs access add NAME-2 {Patient} > NAME", "PRIVATE KEY")]
    [InlineData($"qs access key NAME {Patient} > NAME", "PRIVATE KEY")]
    [InlineData($"qs access secret add NAME {Patient} >> NAME", "qss_")]
    [InlineData("qs access token NAME.key > NAME", "ey")]
    [InlineData("qs dashboard --no-browser > NAME & until [ -s NAME ]; do sleep 0.1; done; kill $!", "/#")]
    public async Task File_on_standard_output_becomes_private(string command, string secret)
    {
        var name = await node.KeyspaceAsync();
        var script = $"umask 022; qs access add NAME --output NAME.key {Patient} >&2; {command}; stat -c %a NAME; cat NAME";

        var run = await node.ShellAsync(script.Replace("NAME", name, StringComparison.Ordinal), Stop);

        Assert.StartsWith("600\n", run.Output, StringComparison.Ordinal);
        Assert.Contains(secret, run.Output, StringComparison.Ordinal);
    }

    /// <summary>This cluster has no certificates, so it makes no token.</summary>
    [Fact]
    public async Task Invitation_makes_its_file_private_before_it_asks_the_hub() => Assert.Equal(
        "600\n", (await node.ShellAsync("umask 022; qs invite --region eu -g 127.0.0.1:1 --timeout 0.1 > token; stat -c %a token", Stop)).Output);

    [Fact]
    public async Task Named_pipe_and_a_log_without_a_secret_keep_their_modes()
    {
        var run = await node.ShellAsync(
            $"umask 022; qs access add piped --output piped.key {Patient} > log; mkfifo pipe; cat pipe >&2 & "
            + "qs access token piped.key > pipe; stat -c %a log pipe piped.key",
            Stop);

        Assert.Equal("644\n644\n600\n", run.Output);
    }
}
