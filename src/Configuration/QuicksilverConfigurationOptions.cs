using Microsoft.Extensions.Configuration;

namespace Quicksilver.Configuration;

/// <summary>Options of settings from a keyspace.</summary>
public sealed class QuicksilverConfigurationOptions : QuicksilverSourceOptions
{
    internal List<SectionCheck> Checks { get; } = [];

    /// <summary>
    /// Binds a section of each new state to <typeparamref name="T"/> before the application sees it. If that fails, the whole last valid state stays in use.
    /// Only the settings from this keyspace are bound, not those of other sources.
    /// </summary>
    /// <param name="section">Such as <c>Shop:Payment</c>; empty for the root.</param>
    /// <param name="isValid">A further check; not called if the section does not exist. An exception counts as false.</param>
    public QuicksilverConfigurationOptions Validate<T>(string section, Func<T, bool>? isValid = null)
    {
        ArgumentNullException.ThrowIfNull(section);
        Checks.Add(new(
            section, typeof(T).Name, root => (section.Length == 0 ? root : root.GetSection(section)).Get<T>(), bound => isValid?.Invoke((T)bound) ?? true));
        return this;
    }
}

internal sealed record SectionCheck(string Section, string TypeName, Func<IConfiguration, object?> Bind, Func<object, bool> IsValid);
