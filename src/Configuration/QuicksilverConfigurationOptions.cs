using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;

namespace Quicksilver.Configuration;

/// <summary>Options of settings from a keyspace.</summary>
public sealed class QuicksilverConfigurationOptions : QuicksilverSourceOptions
{
    private const string Reflection = "Binds by reflection. Use ValidateWith(name, section => section.Get<YourOptions>()).";

    internal List<SectionCheck> Checks { get; } = [];

    /// <summary>
    /// Binds a section of each new state to <typeparamref name="T"/> before the application sees it. If that fails, the whole last valid state stays in use.
    /// Only the settings from this keyspace are bound, not those of other sources.
    /// </summary>
    /// <param name="section">Such as <c>Shop:Payment</c>; empty for the root.</param>
    /// <param name="isValid">A further check; not called if the section does not exist. An exception counts as false.</param>
    [RequiresUnreferencedCode(Reflection), RequiresDynamicCode(Reflection)]
    public QuicksilverConfigurationOptions Validate<T>(string section, Func<T, bool>? isValid = null) =>
        ValidateWith(section, settings => settings.Get<T>(), isValid);

    /// <summary>As <see cref="Validate"/>, for an application that is trimmed or uses native AOT.</summary>
    /// <param name="bind">
    /// Such as <c>section => section.Get&lt;ShopOptions&gt;()</c>, for which the compiler generates the code. It throws for invalid
    /// settings, and returns null if there are none.
    /// </param>
    public QuicksilverConfigurationOptions ValidateWith<T>(string section, Func<IConfiguration, T?> bind, Func<T, bool>? isValid = null)
    {
        ArgumentNullException.ThrowIfNull(section);
        ArgumentNullException.ThrowIfNull(bind);
        Checks.Add(new(
            section, typeof(T).Name, root => bind(section.Length == 0 ? root : root.GetSection(section)),
            bound => isValid?.Invoke((T)bound) ?? true));
        return this;
    }
}

internal sealed record SectionCheck(string Section, string TypeName, Func<IConfiguration, object?> Bind, Func<object, bool> IsValid);
