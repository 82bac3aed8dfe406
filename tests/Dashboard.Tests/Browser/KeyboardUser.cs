using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Uses a page with key presses only. No script sets the focus, so a control that Tab cannot reach fails the test.</summary>
internal sealed class KeyboardUser(BrowserPage page)
{
    /// <summary>Follows a link, or presses a button.</summary>
    public async Task ActivateAsync(string name)
    {
        await page.TabToAsync(name);
        await page.PressAsync("Enter");
    }

    public async Task TypeAsync(string name, string text)
    {
        await page.TabToAsync(name);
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
