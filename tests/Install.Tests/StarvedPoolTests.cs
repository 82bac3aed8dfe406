namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: an application that starves its thread pool is told so, and keeps its connection. Method: a process of its own, in which
/// 200 callers block on a get.
/// </summary>
public sealed class StarvedPoolTests(Installation installation)
{
    [Fact]
    public async Task Errors_name_the_thread_pool_and_no_connection_is_lost()
    {
        var stop = TestContext.Current.CancellationToken;
        await installation.PutAsync("starved");
        var program = await installation.BuildAsync("Starved", stop);

        var output = await installation.RunAsync("env", installation.Sub(), stop, "DOTNET_PROCESSOR_COUNT=2", program, $"{installation.Http}");

        Assert.Contains("starved", output.Split('\n'));
        Assert.All(output.Split('\n'), line => Assert.DoesNotMatch("lost|deadline|Check the addresses", line));
    }
}
