using System.Text.RegularExpressions;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a script can repeat the commands that make credentials, and loses no file. Method: <c>qs</c> at a real hub.</summary>
public sealed class RepeatedAccessTests(LimitedCluster limited) : IClassFixture<LimitedCluster>
{
    [Theory]
    [InlineData("access add shop --read flags --operate --maintain --max-calls 5 --expires 30d", "shop.key")]
    [InlineData("access secret add operator", "operator.secret")]
    public async Task A_repeat_changes_neither_the_file_nor_the_cluster(string command, string name)
    {
        var file = limited.PathOf(name);
        var before = await RowsAsync();
        Assert.NotEqual(0, (await QsAsync($"{command} --output {limited.PathOf("missing/file")}")).ExitCode);
        foreach (var other in new[] { limited.PathOf("reader.key"), limited.CertificateOf("reader") })
        {
            Assert.Matches("was not overwritten", (await QsAsync($"{command} --output {other}")).Errors);
        }

        Assert.Equal(before, await RowsAsync());
        Assert.Matches("^Changed: ", (await QsAsync($"{command} --output {file}")).Output);
        var first = (Read(file), await RowsAsync());
        Assert.Equal("Nothing was changed.\n", await limited.QsAsync($"{command} --output {file}".Split(' ')));
        Assert.Equal(first, (Read(file), await RowsAsync()));
        Assert.False(PrivateFiles.IsExposed(file));
    }

    [Fact]
    public async Task A_refusal_says_how_to_get_new_credentials_or_other_rights()
    {
        var add = $"access add writer --write flags/own/ --read flags --output {limited.PathOf("lost.key")}";
        Assert.Matches("run: qs access key writer --output writer.key\n", (await QsAsync("access add writer")).Errors);
        await limited.QsAsync(Regex.Match((await QsAsync(add)).Errors, "run: qs (.+)").Groups[1].Value.Split(' '));
        Assert.Equal("Nothing was changed.\n", (await QsAsync(add)).Output);

        var credentials = Read(limited.PathOf("lost.key"));
        await File.WriteAllTextAsync(
            limited.PathOf("lost.key"), credentials.Split("-----BEGIN CERTIFICATE")[0], TestContext.Current.CancellationToken);
        Assert.Matches("added an authority", (await QsAsync(add)).Output);
        Assert.Equal(credentials, Read(limited.PathOf("lost.key")));
        Assert.Matches("other rights.*qs access set writer", (await QsAsync($"{add} --operate")).Errors);
    }

    private static string Read(string file) => File.ReadAllText(file);

    private Task<string> RowsAsync() => limited.QsAsync("scan", AccessRows.Keyspace.Value);

    private Task<QsRun> QsAsync(string command) =>
        limited.Cluster.QsAsync("hub", [.. command.Split(' '), "--certificate", limited.CertificateOf("admin")]);
}
