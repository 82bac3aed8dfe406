namespace Quicksilver.Core;

/// <summary>An embedded replica, which a table may need before the host has started it.</summary>
internal interface IStartsEarly
{
    /// <summary>Starts it, unless it has been started. The host's own start then only waits for this one.</summary>
    Task EnsureStartedAsync();
}
