using System.Collections.Immutable;

namespace Quicksilver.Core;

/// <summary>Named values that follow an asynchronous flow.</summary>
internal interface ICallContext
{
    string? Find(string name);

    /// <param name="value">Null removes the name.</param>
    void Set(string name, string? value);

    void Clear();
}

/// <summary>The context of calls in an application without Orleans.</summary>
internal sealed class CallContext : ICallContext
{
    private readonly AsyncLocal<ImmutableDictionary<string, string>?> _values = new();

    public string? Find(string name) => _values.Value?.GetValueOrDefault(name);

    public void Set(string name, string? value) => _values.Value = value is null
        ? _values.Value?.Remove(name)
        : (_values.Value ?? ImmutableDictionary<string, string>.Empty).SetItem(name, value);

    public void Clear() => _values.Value = null;
}
