using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>Goal: Helm refuses a value that would keep a node from starting, before it replaces a pod. Method: the chart is rendered.</summary>
[Trait(Tier.Name, Tier.Integration)]
public sealed class ChartSettingsTests
{
    [Theory]
    [InlineData("nodes.settings.Retention:MaxAge=30", true)]
    [InlineData("hub.settings.Scrub:Every=48:00:00", true)]
    [InlineData("nodes.env[0].name=Quicksilver__Replication__MaxLag,nodes.env[0].value=00:30", true)]
    [InlineData("nodes.settings.Retention:MaxAge=30d,nodes.settings.Scrub:Every=02:00:00,nodes.settings.Replication:Relays=2", false)]
    public async Task A_time_without_a_unit_is_refused(string values, bool isRefused)
    {
        var (code, text) = await ChartRenderingTests.HelmAsync(
            "template", "a", Repository.PathOf("infra", "chart"), "--set", $"image.repository=r,{values}");
        Assert.Equal((isRefused, isRefused), (code != 0, text.Contains("Write that time with a unit", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("Retention:MaxAge", true)]
    [InlineData("Audit:Keyspaces", false)]
    public async Task A_line_end_is_refused_outside_of_a_list(string setting, bool isRefused)
    {
        var (code, text) = await ChartRenderingTests.HelmAsync(
            "template", "a", Repository.PathOf("infra", "chart"), "--set", "image.repository=r",
            "--set-json", $$"""nodes.settings={"{{setting}}":"7d\n"}""");
        Assert.Equal((isRefused, isRefused), (code != 0, text.Contains("has a control character", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("""hub.settings={"Hub:RaftLog":"database"}""")]
    [InlineData("""nodes.settings={"Membership:Redis":"10.0.0.9"}""")]
    [InlineData("""nodes.env=[{"name":"Quicksilver__Membership__PostgreSql","valueFrom":{"secretKeyRef":{"name":"a","key":"b"}}}]""")]
    public async Task A_removed_setting_is_refused(string values)
    {
        var (code, text) = await ChartRenderingTests.HelmAsync(
            "template", "a", Repository.PathOf("infra", "chart"), "--set", "image.repository=r", "--set-json", values);
        Assert.NotEqual(0, code);
        Assert.Contains("no longer exists", text, StringComparison.Ordinal);
    }
}
