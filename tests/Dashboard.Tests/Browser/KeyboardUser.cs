using System.Text.Json;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Uses a page with key presses only. No script sets the focus, so a control that Tab cannot reach fails the test.</summary>
internal sealed class KeyboardUser(BrowserPage page)
{
    private const int MaxTabs = 200;

    /// <summary>Presses Tab until a control has the focus.</summary>
    public async Task ReachAsync(string name)
    {
        var control = $"control({JsonSerializer.Serialize(name)})";
        await page.WaitAsync($"{control} !== undefined", $"a control named '{name}'");
        for (var tabs = 0; !(await page.RunAsync($"document.activeElement === {control}")).GetBoolean(); tabs++)
        {
            Assert.True(tabs < MaxTabs, $"Tab does not reach '{name}'.");
            await page.PressAsync("Tab");
        }
    }

    /// <summary>Follows a link, or presses a button.</summary>
    public async Task ActivateAsync(string name)
    {
        await ReachAsync(name);
        await page.PressAsync("Enter");
    }

    public async Task TypeAsync(string name, string text)
    {
        await ReachAsync(name);
        foreach (var character in text)
        {
            await page.PressAsync($"{character}");
        }
    }

    /// <summary>Types the word that a dialog asks for, and presses its button.</summary>
    public async Task ConfirmAsync(string word, string action)
    {
        await TypeAsync($"Type {word} to confirm", word);
        await ActivateAsync(action);
    }
}
