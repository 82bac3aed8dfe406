using System.Net;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: the pages for administrators offer what works, and say what is in force. Method: a real browser on secured clusters, whose
/// state <c>qs</c> then reads.
/// </summary>
[Collection(nameof(CompanySite))]
public sealed class AdministrationTests(CompanySite company, Browser browser, SharedCluster open)
{
    private const string Scope = "Keyspace, or keyspace/prefix";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_right_is_given_and_removed_with_the_safeguards_of_qs()
    {
        await company.QsAsync("keyspace create till", "access role tellers --read till", "access add till --read till/a/ --role tellers");
        await using var site = await StartWithAccessAsync();
        var page = await browser.EnterAsync(site, "/rights", allowed: [409, 422]);
        await page.TypeAsync("Find", "till");
        await page.ClickAsync("Give a right to till");
        await page.ChooseAsync("Right", "write");
        await page.TypeAsync(Scope, "til/tenant1");
        await page.ClickAsync("Give the right");
        await page.SeeAsync("also covers longer names, such as 'til/tenant10'");
        await page.CheckLayoutsAsync("give-right");
        await page.ClickAsync("Longer names are meant too");
        await page.ClickAsync("Give the right");
        await page.SeeAsync("the keyspace 'til' does not exist");
        await page.WaitAsync("control('Remove write til/tenant1 from till')", "the new right");
        await page.CheckLayoutsAsync("rights");

        await page.ClickAsync("Remove read till/a/ from till");
        await page.ClickAsync("Remove the right");
        await page.SeeAsync("would keep the right 'read till/a/' through 'role tellers'");
        await page.ClickAsync("Cancel");
        await ChangeAsync(page, "Remove role tellers from till", "Remove the right");
        await ChangeAsync(page, "Remove read till/a/ from till", "Remove the right");
        Assert.Equal(["write til/tenant1"], await RightsAsync("till"));
        Assert.Contains("admin/operator", await company.Cluster.RunAsync("history quicksilver.access principal/till"), StringComparison.Ordinal);
        await page.EndAsync();
    }

    [Fact]
    public async Task Every_right_of_qs_can_be_given_and_removed()
    {
        await company.QsAsync("access add every");
        await using var site = await StartWithAccessAsync();
        var page = await browser.EnterAsync(site, "/rights");
        List<string> lines = [];
        foreach (var right in Enum.GetValues<AccessRight>().Where(right => right != default))
        {
            var field = right == AccessRight.Manage ? "Keyspace" : right is AccessRight.Read or AccessRight.Write or AccessRight.Evaluate ? Scope : null;
            await page.ClickAsync("Give a right to every");
            await page.ChooseAsync("Right", AccessRule.WordOf(right));
            await (field is null ? Task.CompletedTask : page.TypeAsync(field, $"{(int)right}-*"));
            await page.ClickAsync("Give the right");
            lines.Add(field is null ? AccessRule.WordOf(right) : $"{AccessRule.WordOf(right)} {(int)right}-*");
            await page.WaitAsync($"!document.querySelector('dialog') && control('Remove {lines[^1]} from every')", lines[^1]);
        }

        Assert.Equal(lines.Order(), (await RightsAsync("every")).Order());

        // The right to maintain includes the right to operate, so it goes first.
        foreach (var line in Enumerable.Reverse(lines))
        {
            await ChangeAsync(page, $"Remove {line} from every", "Remove the right");
        }

        Assert.Empty(await RightsAsync("every"));
        await page.EndAsync();
    }

    [Fact]
    public async Task Rights_that_are_not_in_force_look_so_and_only_write_access_changes_any()
    {
        await company.QsAsync("access add intern --audit --expires 1s");
        var page = await company.SignInAsync(browser, "ed:on-call", 403);
        await page.GoAsync("/rights");
        await page.SeeAsync("--write-access");
        Assert.DoesNotMatch("Give a right|Remove|enforces no rights", await page.TextAsync());
        var status = await page.RunAsync("""
            fetch('api/rights/intern/grant', { method: 'POST', headers: { 'X-Quicksilver-Dashboard': '1' }, body: '{"right":"access","scope":""}' })
                .then(answer => answer.status)
            """);
        Assert.Equal(403, status.GetInt32());
        await page.WaitAsync("document.querySelector('.principals s')?.closest('tr').innerText.match(/intern.*Expired/s)", "the expired right");
        await page.CheckLayoutsAsync("rights-expired");
        await page.EndAsync();

        await using var site = await Site.StartAsync([open.Cluster.Gateway("hub")]);
        page = await browser.EnterAsync(site, "/rights");
        await page.SeeAsync("This cluster enforces no rights");
        await page.EndAsync();
    }

    [Fact]
    public async Task The_page_that_verifies_nodes_says_so()
    {
        var page = await company.SignInAsync(browser, "flo:on-call");
        await page.ClickAsync("Verify nodes");
        await page.ClickAsync("Verify");
        await page.SeeAsync("nodes have the same data.");
        await page.EndAsync();
    }

    [Fact]
    public async Task Repair_and_Remove_are_offered_only_while_the_hub_can_spare_the_member()
    {
        const string Offers = """
            [...document.querySelectorAll('td.actions button')].map(one => `${one.innerText} ${one.closest('tr').cells[0].innerText}`).join()
            """;
        using var directory = new TempDirectory();
        var authority = CertificateAuthority.Create(directory.Sub("ca"), "prod", TimeProvider.System);
        authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
        await using var cluster = LiveCluster.Create(hubs: 3, proxied: false, settings =>
        {
            var name = settings.NodeId.Value;
            authority.IssueNode(name, settings.Region.Value, [$"{IPAddress.Loopback}"], CertificateAuthority.DefaultLife).Dispose();
            return LiveCluster.WithCertificate(settings, directory.Sub($"ca/{name}.pem"));
        });
        await Task.WhenAll(cluster.Hubs.Select(name => Task.Run(() => cluster.StartAsync(name, Stop))));
        var leader = await cluster.LeaderAsync(Stop);
        var others = cluster.Hubs.Where(name => name != leader).ToList();
        await using var site = await Site.StartAsync(
            [cluster.Gateway(leader)], mayWrite: true, change: options => options.Certificate = directory.Sub("ca/admin.pem"));
        var page = await browser.EnterAsync(site, "/hub", allowed: 503);
        await page.WaitAsync($"({Offers}).match(/^Make leader [^,]+,Make leader [^,]+$/)", "a healthy hub");

        await cluster.StopAsync(others[1]);
        await page.WaitAsync($"({Offers}).match(/^(Make leader [^,]+,)?Repair {others[1]},Remove {others[1]}$/)", "offers for the lost member");

        await cluster.StopAsync(others[0]);
        await page.SeeAsync("no leader");
        await page.WaitAsync($"({Offers}) === '' && document.body.innerText.includes('No member can be repaired or removed now.')", "no offer");
        await page.CheckLayoutsAsync("hub-without-majority");
        await page.EndAsync();
    }

    private static async Task ChangeAsync(BrowserPage page, string button, string action)
    {
        await page.ClickAsync(button);
        await page.ClickAsync(action);
        await page.WaitAsync($"!document.querySelector('dialog') && !control('{button}')", $"the effect of '{button}'");
    }

    private async Task<IEnumerable<string>> RightsAsync(string principal) => (await company.Cluster.RunAsync("access list")).Split('\n')
        .SkipWhile(line => line != $"principal/{principal}").Skip(1).TakeWhile(line => line.StartsWith(' ')).Select(line => line.Trim());

    private Task<Site> StartWithAccessAsync() => Site.StartAsync(
        [company.Cluster.Live.Gateway("hub")], mayWrite: true,
        change: options => (options.Certificate, options.MayWriteAccess) = (company.Cluster.Certificate, true));
}
