using System.Globalization;
using k8s.Models;

namespace Quicksilver.Operator;

/// <summary>
/// The operator's ConfigMap: its status for people, and what it must remember. It is not part of the release, so it outlives an
/// uninstallation as the volumes do.
/// </summary>
internal sealed class OperatorState(KubernetesApi api, V1ConfigMap map)
{
    public const string StatusKey = "status";
    public const string WarningsKey = "warnings";

    /// <summary>When the round began that found the status.</summary>
    public const string CheckedKey = "checked";

    private V1ConfigMap _map = map;

    public static async Task<OperatorState> ReadAsync(KubernetesApi api, string name, CancellationToken cancellation) =>
        new(api, await api.FindConfigMapAsync(name, cancellation) ?? new() { Metadata = new() { Name = name } });

    public string? this[string key] => _map.Data?.TryGetValue(key, out var value) == true ? value : null;

    public DateTimeOffset? TimeOf(string key) => DateTimeOffset.TryParse(this[key], CultureInfo.InvariantCulture, out var at) ? at : null;

    /// <summary>In whole seconds.</summary>
    public static string Text(DateTimeOffset time) => time.UtcDateTime.ToString("s", CultureInfo.InvariantCulture) + "Z";

    /// <summary>Writes all or nothing, and fails if another operator has written since the read. A null value removes its key.</summary>
    public async Task WriteAsync(IReadOnlyList<(string Key, string? Value)> changes, CancellationToken cancellation)
    {
        if (changes.All(change => this[change.Key] == change.Value))
        {
            return;
        }

        var data = new Dictionary<string, string>(_map.Data ?? new Dictionary<string, string>());
        foreach (var (key, value) in changes)
        {
            data.Remove(key);
            if (value is not null)
            {
                data.Add(key, value);
            }
        }

        _map = await api.SaveAsync(new V1ConfigMap { Metadata = _map.Metadata, Data = data }, cancellation);
    }
}
