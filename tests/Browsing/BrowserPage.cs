using System.Collections.Concurrent;
using System.Text.Json;
using PuppeteerSharp;

namespace Quicksilver.Testing;

/// <summary>
/// A page as a user has it: he sees text, clicks what has a name, and types. <see cref="EndAsync"/> asks for what no page may do.
/// </summary>
public sealed class BrowserPage
{
    /// <summary>Runs before the page. A control is found by the name that a screen reader says.</summary>
    private const string Helpers = """
        addEventListener('securitypolicyviolation', event => console.error(`violation of ${event.violatedDirective}: ${event.blockedURI}`));
        const roots = () => [document, ...[...document.querySelectorAll('.code-host')].flatMap(host => host.shadowRoot ?? [])];
        const seen = test => new Promise(resolve => {
            const look = () => {
                roots().forEach(root => observer.observe(root, { subtree: true, childList: true, characterData: true, attributes: true }));
                test() && (observer.disconnect(), resolve(test()));
            };
            const observer = new MutationObserver(look);
            look();
        });
        const nameOf = element => (element.getAttribute('aria-label') ?? (element.labels?.length ? element.labels[0].innerText : element.innerText)).trim();
        const control = name => roots().flatMap(root => [...root.querySelectorAll('a, button, input, select, summary, textarea, [role=textbox]')])
            .find(element => nameOf(element) === name && !element.disabled && element.getClientRects().length > 0);
        const textIn = name => control(name)?.value ?? [...control(name)?.children ?? []].map(line => line.textContent).join('\n');
        const middle = name => {
            const element = control(name);
            element.scrollIntoView({ block: 'center', behavior: 'instant' });
            const { x, y, width, height } = element.getBoundingClientRect();
            const [left, top] = [x + width / 2, y + height / 2];
            const hit = element.getRootNode().elementFromPoint(left, top);
            return element.contains(hit) || hit?.closest('label')?.control === element ? [left, top] : `covered by ${hit?.outerHTML.slice(0, 200)}`;
        };
        """;

    /// <summary>The accessibility checker. It is a script, which its package keeps in an assembly.</summary>
    private static readonly Lazy<string> Axe = new(() =>
    {
        using var script = new StreamReader(typeof(Deque.AxeCore.Commons.AxeResult).Assembly.GetManifestResourceStream("Deque.AxeCore.Commons.Resources.axe.min.js")!);
        return $"{script.ReadToEnd()}; 0";
    });

    private readonly IPage _page;
    private readonly CancellationToken _stop;
    private readonly ConcurrentQueue<string> _faults = new();

    private TaskCompletionSource<string>? _question;
    private bool _agrees;

    private BrowserPage(IPage page, CancellationToken stop) => (_page, _stop) = (page, stop);

    /// <summary>What <see cref="EndAsync"/> would report, apart from accessibility.</summary>
    public string Faults => string.Join('\n', _faults);

    /// <summary>Another site that the story leads to.</summary>
    public Uri? OtherSite { get; set; }

    /// <summary>Opens a page with cookies of its own.</summary>
    /// <param name="allowed">Statuses of answers that this story is about; others from 400 on are faults.</param>
    public static async Task<BrowserPage> OpenAsync(IBrowser browser, Uri address, CancellationToken stop, int width = 1280, bool isDark = false, params int[] allowed)
    {
        var context = await browser.CreateBrowserContextAsync();
        var page = await context.NewPageAsync();
        var opened = new BrowserPage(page, stop);
        opened.CollectFaults(new(address.GetLeftPart(UriPartial.Authority)), allowed);
        page.Dialog += (_, e) => _ = opened.AnswerAsync(e.Dialog);
        page.DefaultTimeout = (int)Eventually.Deadline.TotalMilliseconds;
        await page.SetViewportAsync(new() { Width = width, Height = 800, IsMobile = width < 600 });
        await page.EmulateMediaFeaturesAsync([new() { MediaFeature = MediaFeature.PrefersColorScheme, Value = isDark ? "dark" : "light" }]);
        await page.EvaluateExpressionOnNewDocumentAsync(Helpers);
        await page.GoToAsync(address.ToString());
        return opened;
    }

    /// <summary>What no user sees: the console, answers that are errors, and addresses elsewhere.</summary>
    private void CollectFaults(Uri root, int[] allowed)
    {
        _page.PageError += (_, e) => _faults.Enqueue($"Exception: {e.Message}");

        // Failed requests are judged by their answers, below. A field that appears late rightly leaves the focus where it is.
        string[] harmless = ["Failed to load resource", "Autofocus processing was blocked"];
        _page.Console += (_, e) => FaultIf(
            !Array.Exists(harmless, start => e.Message.Text?.StartsWith(start, StringComparison.Ordinal) == true),
            $"Console: {e.Message.Text}");
        _page.Request += (_, e) => FaultIf(
            new Uri(e.Request.Url) is { Scheme: not ("data" or "blob") } url && !root.IsBaseOf(url) && OtherSite?.IsBaseOf(url) != true,
            $"A request to {e.Request.Url}");
        _page.Response += (_, e) => FaultIf(
            (int)e.Response.Status is var status and >= 400 && !allowed.Contains(status), $"{(int)e.Response.Status} for {e.Response.Url}");

        void FaultIf(bool isFault, string fault)
        {
            if (isFault)
            {
                _faults.Enqueue(fault);
            }
        }
    }

    /// <summary>The questions that the browser has asked so far. The user agrees to those that no test waits for.</summary>
    public ConcurrentQueue<string> Questions { get; } = new();

    /// <summary>Does something that makes the browser ask, and answers. Returns the question, which is empty before an unload.</summary>
    public async Task<string> AnswerAsync(bool agrees, Func<Task> act)
    {
        var asked = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        _agrees = agrees;
        Volatile.Write(ref _question, asked);
        await act();
        return await asked.Task.WaitAsync(Eventually.Deadline, _stop);
    }

    private async Task AnswerAsync(Dialog dialog)
    {
        var awaited = Interlocked.Exchange(ref _question, null);
        Questions.Enqueue(dialog.Message);
        await (awaited is null || _agrees ? dialog.Accept() : dialog.Dismiss());
        awaited?.SetResult(dialog.Message);
    }

    /// <summary>Closes the tab as a user does, so that the page can ask first.</summary>
    public async Task TryCloseAsync() => await (await InspectAsync()).SendAsync("Page.close");

    /// <summary>A session of the DevTools protocol, for measurements.</summary>
    public Task<ICDPSession> InspectAsync() => _page.CreateCDPSessionAsync();

    public Task ReloadAsync() => _page.ReloadAsync();

    /// <summary>Runs a script in the page, waits for its promise, and returns the value.</summary>
    public async Task<JsonElement> RunAsync(string script) => await _page.EvaluateExpressionAsync<JsonElement?>(script).WaitAsync(_stop) ?? default;

    /// <summary>Waits until a script is true.</summary>
    public async Task WaitAsync(string test, string what)
    {
        try
        {
            await RunAsync($"seen(() => {test})").WaitAsync(Eventually.Deadline, _stop);
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"Waited for {what}. The page has:\n{await RunAsync("document.body.innerText")}\n{Faults}", e);
        }
    }

    /// <summary>Waits until the page shows a text.</summary>
    public Task SeeAsync(string text) => WaitAsync($"document.body?.innerText.includes({JsonSerializer.Serialize(text)})", $"'{text}'");

    /// <summary>Waits until a text is gone.</summary>
    public Task MissAsync(string text) => WaitAsync($"!document.body.innerText.includes({JsonSerializer.Serialize(text)})", $"the end of '{text}'");

    public async Task<string> TextAsync() => (await RunAsync("document.body.innerText")).GetString()!;

    /// <summary>Clicks a link, button or switch, as soon as it is there. It must not be covered.</summary>
    public async Task ClickAsync(string name)
    {
        var quoted = JsonSerializer.Serialize(name);
        await WaitAsync($"control({quoted}) !== undefined", $"a control named '{name}'");
        var place = await RunAsync($"middle({quoted})");
        Assert.True(place.ValueKind == JsonValueKind.Array, $"'{name}' cannot be clicked: it is {place}");
        await _page.Mouse.ClickAsync(place[0].GetDecimal(), place[1].GetDecimal());
    }

    /// <summary>Clicks what loads another page, and waits for that.</summary>
    public Task FollowAsync(string name) => Task.WhenAll(_page.WaitForNavigationAsync(), ClickAsync(name));

    /// <summary>Enters an address of this page with another fragment, and waits until the page has loaded again.</summary>
    public async Task FollowAsync(Uri address)
    {
        var loaded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _page.Load += (_, _) => loaded.TrySetResult();
        await GoAsync(address.Fragment);
        await loaded.Task.WaitAsync(Eventually.Deadline, _stop);
    }

    /// <summary>Chooses the option of a list that has this value.</summary>
    public async Task ChooseAsync(string name, string value)
    {
        var (list, quoted) = ($"control({JsonSerializer.Serialize(name)})", JsonSerializer.Serialize(value));
        await WaitAsync($"[...{list}?.options ?? []].some(one => one.value === {quoted})", $"'{value}' in '{name}'");
        await RunAsync($"{list}.value = {quoted}; {list}.dispatchEvent(new Event('change'))");
    }

    /// <summary>Replaces the text of a field.</summary>
    public async Task TypeAsync(string name, string text)
    {
        await ClickAsync(name);
        if (!(await RunAsync("document.activeElement.select?.(), 'select' in document.activeElement")).GetBoolean())
        {
            await PressWithControlAsync("a");
        }

        await _page.Keyboard.SendCharacterAsync(text);
    }

    /// <summary>Presses a key for each character, where the focus is.</summary>
    public Task TypeAsync(string text) => _page.Keyboard.TypeAsync(text);

    public async Task PressWithControlAsync(string key)
    {
        await _page.Keyboard.DownAsync("Control");
        await _page.Keyboard.PressAsync(key);
        await _page.Keyboard.UpAsync("Control");
    }

    /// <summary>Presses named keys one after another, where the focus is.</summary>
    public async Task PressKeysAsync(params string[] keys)
    {
        foreach (var key in keys)
        {
            await PressAsync(key);
        }
    }

    /// <summary>Presses Tab until a control has the focus.</summary>
    public async Task TabToAsync(string name)
    {
        const int MaxPresses = 200;
        var control = $"control({JsonSerializer.Serialize(name)})";
        await WaitAsync($"{control} !== undefined", $"a control named '{name}'");
        for (var presses = 0; !(await RunAsync($"roots().some(root => root.activeElement === {control})")).GetBoolean(); presses++)
        {
            Assert.True(presses < MaxPresses, $"Tab does not reach '{name}'.");
            await PressAsync("Tab");
        }
    }

    /// <summary>Waits until the editor has replaced the text area of that name.</summary>
    public Task SeeEditorAsync(string name) =>
        WaitAsync($"control({JsonSerializer.Serialize(name)})?.isContentEditable", $"an editor named '{name}'");

    /// <summary>Presses keys in a field, as a date needs it. A field that has the focus keeps its cursor.</summary>
    public async Task PressAsync(string name, string keys)
    {
        var field = $"control({JsonSerializer.Serialize(name)})";
        await RunAsync($"document.activeElement === {field} || {field}.focus()");
        await _page.Keyboard.TypeAsync(keys);
    }

    /// <summary>Loads the page again, in another time zone.</summary>
    public async Task MoveToAsync(string zone)
    {
        await _page.EmulateTimezoneAsync(zone);
        await _page.ReloadAsync();
    }

    /// <summary>
    /// Checks the page wide and narrow, light and dark, for overflow and accessibility. Pictures go to the directory <c>QS_SCREENSHOTS</c>.
    /// </summary>
    public async Task CheckLayoutsAsync(string name)
    {
        foreach (var (width, scheme) in new[] { (390, "dark"), (390, "light"), (1440, "dark"), (1440, "light") })
        {
            await ResizeAsync(width, 800);
            await _page.EmulateMediaFeaturesAsync([new() { MediaFeature = MediaFeature.PrefersColorScheme, Value = scheme }]);
            await RunAsync("Promise.allSettled(document.getAnimations().map(one => one.finished)).then(() => new Promise(requestAnimationFrame))");
            if (Environment.GetEnvironmentVariable("QS_SCREENSHOTS") is { } directory)
            {
                Directory.CreateDirectory(directory);
                await _page.ScreenshotAsync(Path.Combine(directory, $"{name}-{width}-{scheme}.png"), new() { FullPage = true });
            }

            await WaitAsync("document.documentElement.scrollWidth <= innerWidth", $"{name} to fit {width} pixels");
            await CheckAccessibilityAsync();
        }
    }

    /// <summary>Presses one key, such as <c>Tab</c>, where the focus is.</summary>
    public Task PressAsync(string key) => _page.Keyboard.PressAsync(key);

    /// <summary>Changes the size of the window, in pixels.</summary>
    public Task ResizeAsync(int width, int height) => _page.SetViewportAsync(new() { Width = width, Height = height });

    /// <summary>Goes to a view, which is what stands behind the <c>#</c>.</summary>
    public Task GoAsync(string view) => RunAsync($"location.hash = {JsonSerializer.Serialize(view)}");

    /// <summary>
    /// Ends each test: nothing on the console, no violation of the page's policy, no answer that nobody expected, no request elsewhere, and nothing that shuts
    /// people out.
    /// </summary>
    public async Task EndAsync()
    {
        await CheckAccessibilityAsync();
        Assert.Empty(_faults);
        await CloseAsync();
    }

    private async Task CheckAccessibilityAsync()
    {
        await RunAsync(Axe.Value);
        var barriers = await RunAsync("axe.run().then(found => found.violations.map(one => `${one.help}: ${one.nodes.map(node => node.html).join(' ')}`))");
        Assert.True(barriers.GetArrayLength() == 0, string.Join('\n', barriers.EnumerateArray()));
    }

    public Task CloseAsync() => _page.BrowserContext.CloseAsync();
}
