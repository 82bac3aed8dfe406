using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Templates;

/// <summary>
/// Goal: a change that breaks one operation of a real application stops in the first ring with the default plan, and never passes
/// without a doubt with a relaxed plan; a harmless change arrives without a person. Method: applications from <c>dotnet new</c> and the
/// packages, each with both plans, side by side at one development cluster. <c>QS_APPLICATIONS=mvc,blazor</c> selects some.
/// </summary>
public sealed class TemplateRolloutTests(Installation installation) : IAsyncDisposable
{
    private static readonly string[] s_columns = [.. Fault.All.SelectMany(one => (string[])[$"{one.Name} 1", $"{one.Name} 2"]), "harmless"];

    private readonly List<OutsideProject> _projects = [];
    private readonly List<Lane> _lanes = [];

    [Fact(Explicit = true)]
    public async Task No_change_that_breaks_an_operation_passes_unnoticed_and_a_harmless_one_arrives()
    {
        Needs.Program("gcc", "gcc");
        var names = Environment.GetEnvironmentVariable("QS_APPLICATIONS")?.Split(',');
        var applications = names?.Select(name => Application.All.Single(one => one.Name == name)).ToArray() ?? Application.All;
        await installation.PutAsync("edge-redirects");
        await installation.PutAsync("edge-blocked");
        await using var origin = await Instance.StartAsync(installation, await PublishAsync(Application.Origin), "", installation.Http);
        foreach (var application in applications)
        {
            var project = await PublishAsync(application);
            var both = Array.ConvertAll([true, false], isStrict => new Lane(installation, application, isStrict, origin.Url));
            _lanes.AddRange(both);
            await Task.WhenAll(both.Select(lane => lane.StartAsync(project)));
        }

        try
        {
            await Task.WhenAll(_lanes.Select(lane => lane.RunAsync()));
        }
        finally
        {
            Print(applications);
        }

        Assert.Empty(from lane in _lanes from cell in lane.Cells where !cell.IsRight select $"{lane.Name}, {cell.Column}");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var lane in _lanes)
        {
            await lane.DisposeAsync();
        }

        _projects.ForEach(project => project.Dispose());
    }

    private async Task<OutsideProject> PublishAsync(Application application)
    {
        _projects.Add(await application.PublishAsync(installation));
        return _projects[^1];
    }

    private void Print(Application[] applications)
    {
        var output = TestContext.Current.TestOutputHelper!;
        output.WriteLine($"| application and plan | {string.Join(" | ", s_columns)} |");
        foreach (var lane in _lanes)
        {
            var cells = s_columns.Select(column => lane.Cells.Find(cell => cell.Column == column) switch
            {
                null => "-",
                { IsRight: true } right => right.Text,
                var wrong => $"WRONG: {wrong.Text}",
            });
            output.WriteLine($"| {lane.Name} | {string.Join(" | ", cells)} |");
        }

        foreach (var application in applications.Where(one => one.WhyNoRefusal is not null))
        {
            output.WriteLine($"The fault '{Fault.Refuses.Name}' does not apply to {application.Name}: {application.WhyNoRefusal}.");
        }
    }
}
