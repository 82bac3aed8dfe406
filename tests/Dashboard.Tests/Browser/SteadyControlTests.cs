using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: a click hits the control that the user aimed at, also while a page loads. Method: one kind of answer arrives
/// after the others, and a script compares the places of the controls after each change of the document.
/// </summary>
public sealed class SteadyControlTests(Browser browser, SharedCluster own) : IClassFixture<SharedCluster>
{
    internal const string Recorder = """
        window.record = selector => {
            const places = new Map();
            window.moves = new Set();
            const placeOf = element => {
                const { x, y } = element.getBoundingClientRect();
                return element.isConnected ? `${Math.round(x + scrollX)},${Math.round(y + scrollY)}` : 'nowhere';
            };
            const compare = () => {
                for (const element of document.querySelectorAll(selector)) {
                    if (!places.has(element) && element.checkVisibility()) {
                        places.set(element, placeOf(element));
                    }
                }

                for (const [element, first] of places) {
                    if (placeOf(element) !== first) {
                        moves.add(`'${nameOf(element)}' went from ${first} to ${placeOf(element)}`);
                    }
                }
            };
            new MutationObserver(compare).observe(document, { subtree: true, childList: true, characterData: true });
            compare();
        };
        window.answerLast = route => {
            const [send, others] = [fetch, []];
            window.fetch = async (path, options) => {
                const answer = send(path, options);
                if (path.endsWith(route)) {
                    await answer;
                    await Promise.allSettled(others);
                    await new Promise(requestAnimationFrame);
                    await new Promise(requestAnimationFrame);
                } else {
                    others.push(answer);
                }

                return answer;
            };
        };
        0
        """;

    private const string Actions = ".bar:has(h1.key) > :is(a, button)";
    private const string KillSwitch = "control('Off everywhere now: sale') !== undefined";

    [Theory]
    [InlineData("preview", 1280)]
    [InlineData("rings", 1280)]
    [InlineData("rings", 390)]
    [InlineData("segments", 390)]
    public async Task The_controls_of_a_flag_stay_where_they_appear(string late, int width)
    {
        await using var site = await StageAsync($"{late}{width}");
        var page = await OpenAsync(site, width);
        await page.RunAsync($"answerLast('/{late}'); record('{Actions}, .form :is(button, input, select, summary)')");

        await page.GoAsync($"/keyspaces/{late}{width}/flag/sale");

        await page.SeeAsync("Add a segment");
        await page.WaitAsync(KillSwitch, "the kill switch");
        await EndAsync(page);
    }

    [Theory]
    [InlineData("added", null, "Add a segment", 1280)]
    [InlineData("narrow", null, "Add a segment", 390)]
    [InlineData("removed", "testers", "Remove group 1", 1280)]
    [InlineData("unknown", "missing", "Remove group 1", 1280)]
    public async Task The_preview_of_a_change_does_not_move_the_form(string keyspace, string? segment, string action, int width)
    {
        await using var site = await StageAsync(keyspace, segment);
        var page = await OpenAsync(site, width);
        await page.GoAsync($"/keyspaces/{keyspace}/flag/sale");
        await page.SeeAsync("Add a group");
        await page.RunAsync("record('.form input[aria-label^=Percentage]')");

        await page.ClickAsync(action);

        await page.SeeAsync("With your change");
        await page.SeeAsync(segment is null ? "The segment testers:" : segment);
        await EndAsync(page);
    }

    [Fact]
    public async Task The_kill_switch_stays_while_a_new_version_of_its_flag_is_read()
    {
        await using var site = await StageAsync("edited");
        var page = await OpenAsync(site);
        await page.GoAsync("/keyspaces/edited/flag/sale");
        await page.WaitAsync($"{KillSwitch} && control('Delete') !== undefined", "the actions");
        await page.RunAsync($"record('{Actions}')");

        await QsAsync("flag off edited.next sale");

        await page.SeeAsync("→ Off");
        await EndAsync(page);
    }

    [Theory]
    [InlineData("preview", "Off everywhere now: sale")]
    [InlineData("rings", "Delete")]
    [InlineData("segments", "Definition as JSON")]
    public async Task A_request_that_fails_does_not_hold_back_the_other_controls(string route, string control)
    {
        await using var site = await StageAsync($"no-{route}");
        var page = await OpenAsync(site);
        await page.RunAsync(
            $"const send = fetch; fetch = (path, more) => path.endsWith('/{route}') ? Promise.reject() : send(path, more); 0");

        await page.GoAsync($"/keyspaces/no-{route}/flag/sale");

        await page.ClickAsync(control);
        await page.CloseAsync();
    }

    [Theory]
    [InlineData("flags", "segments", ".choices > *", "Any segment")]
    [InlineData("key/sale", "rings", "aside button", "This value")]
    public async Task A_late_answer_moves_no_control_beside_it(string view, string late, string controls, string text)
    {
        await using var site = await StageAsync($"late-{late}");
        var page = await OpenAsync(site);
        await page.RunAsync($"answerLast('/{late}'); record('{controls}')");

        await page.GoAsync($"/keyspaces/late-{late}/{view}");

        await page.SeeAsync(text);
        await EndAsync(page);
    }

    [Theory]
    [InlineData(1280)]
    [InlineData(390)]
    public async Task The_rows_of_a_list_stay_when_their_values_arrive(int width)
    {
        await using var site = await StageAsync($"rows{width}");
        await QsAsync($"put rows{width}.next a first-value");
        await QsAsync($"put rows{width}.next b second-value");
        var page = await OpenAsync(site, width);
        await page.RunAsync("record('table.keys tbody a')");

        await page.GoAsync($"/keyspaces/rows{width}/keys");

        await page.SeeAsync("second-value");
        await EndAsync(page);
    }

    private static async Task EndAsync(BrowserPage page)
    {
        var moves = (await page.RunAsync("[...moves].join('; ')")).GetString();
        Assert.True(string.IsNullOrEmpty(moves), moves);
        await page.EndAsync();
    }

    private async Task<BrowserPage> OpenAsync(Site site, int width = 1280)
    {
        var page = await browser.EnterAsync(site, "/keyspaces", width);
        await page.WaitAsync("document.querySelector('table.keyspaces') !== null", "the keyspaces");
        await page.RunAsync(Recorder);
        return page;
    }

    private async Task<Site> StageAsync(string keyspace, string? segment = null)
    {
        await QsAsync($"keyspace create {keyspace}");
        await QsAsync($"flag on {keyspace} sale");
        await QsAsync($"flag segment {keyspace} testers --where targetingKey=ada");
        if (segment is not null)
        {
            await QsAsync($"flag segment {keyspace} {segment} --where targetingKey=ada");
            await QsAsync($"flag target {keyspace} sale --segment {segment} --exact");
        }

        if (segment == "missing")
        {
            await QsAsync($"flag delete {keyspace} segments/missing --force");
        }

        await QsAsync($"rollout set {keyspace} --ring eu --ring us --quiet 0 --bake 1h --timed");
        return await Site.EnterAsync([own.Cluster.Gateway("hub")], mayWrite: true, new StagedView(["eu", "us"]));
    }

    private async Task QsAsync(string line)
    {
        var run = await own.Cluster.QsAsync("hub", line.Split(' '));
        Assert.True(run.ExitCode == 0, run.Errors);
    }
}
