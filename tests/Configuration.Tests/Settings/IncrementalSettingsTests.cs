using System.Text;
using Microsoft.Extensions.Configuration;
using Quicksilver.Core;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: settings that follow changes equal those that are built from nothing.
/// Method: seeded changes of few names, so that layers, spellings and arrays meet. Each state is compared with a new provider, and with
/// a plain model that writes the layers into a dictionary.
/// </summary>
public sealed class IncrementalSettingsTests
{
    private static readonly string[] s_prefixes = ["z/", "base/", "top/"];
    private static readonly string[] s_names = ["a", "A", "b", "0", "1", "é", "É"];
    private static readonly string[] s_documents =
        ["[]", "[1,2,3]", """[{"a":1}]""", """[{"b":[4]},{"A":2}]""", """{"a":[5],"B":null}""", """{"b":{"a":1},"b":{"0":2}}""", "7", "{}"];

    private static readonly (string, string?)[] s_earlier = [("b:0:b", "file"), ("Quicksilver:Overrides:Settings:A:1", "own")];

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 8)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void EachStateEqualsOneThatIsBuiltFromNothing(int seed)
    {
        var random = new Random(seed);
        T Any<T>(params T[] all) => all[random.Next(all.Length)];
        using var settings = new FedSettings(s_prefixes, s_earlier);
        var (keys, ignored, accepted) = (new SortedDictionary<string, string?>(ByteOrder.Instance), Array.Empty<string>(), 0);
        for (var step = 0; step < 250; step++)
        {
            var key = Any(s_prefixes) + string.Join(Any("/", "/", "__"), random.GetItems(s_names, random.Next(1, 4)));
            switch (random.Next(12))
            {
                case < 4:
                    settings.Put(key, keys[key] = Any("1", "2", "3", null));
                    break;
                case < 7:
                    settings.Put($"{key}.json", keys[$"{key}.json"] = random.Next(15) == 0 ? "{" : Any(s_documents));
                    break;
                case < 9 when keys.Count > 0:
                    key = keys.FirstOrDefault(pair => pair.Value == "{").Key ?? Any([.. keys.Keys]);
                    keys.Remove(key);
                    settings.Rows.Remove(key);
                    break;
                case 9:
                    var prefix = Encoding.UTF8.GetBytes(key)[..^random.Next(2)];
                    keys.Keys.Where(one => Encoding.UTF8.GetBytes(one).AsSpan().StartsWith(prefix)).ToList()
                        .ForEach(one => keys.Remove(one));
                    settings.Rows.RemovePrefix(prefix);
                    break;
                case 10:
                    var rows = settings.Rows.Snapshot();
                    settings.Rows = new();
                    rows.ToList().ForEach(row => settings.Rows.Put(new(row.Key, row.Text, row.Revision)));
                    break;
            }

            var snapshot = settings.Rows.Snapshot();
            Assert.Equal(keys, snapshot.Select(row => KeyValuePair.Create(row.Key, row.Text)));
            if (random.Next(4) == 0)
            {
                continue;
            }

            using var fresh = new FedSettings(s_prefixes, s_earlier);
            snapshot.ToList().ForEach(row => fresh.Rows.Put(new(row.Key, row.Text, row.Revision)));
            if (step % 5 == 0)
            {
                settings.Provider.Set("b:A", "until the next change");
            }

            settings.Log.Clear();
            var (before, expected, applied) = (settings.Provider.Map, fresh.Apply(), settings.Apply());
            Assert.Equal(expected.InUse is null, applied.InUse is null);
            if (applied.InUse is null)
            {
                Assert.Same(before, settings.Provider.Map);
                Assert.Equal(expected.Faults.Select(fault => fault.Cause), applied.Faults.Select(fault => fault.Cause)
                    .Take(expected.Faults.Count()));
                continue;
            }

            Assert.Equal(expected.Faults, applied.Faults);
            Assert.Equal(fresh.Log.Except(ignored), settings.Log.Distinct());
            AssertIsModel(settings.Provider.Map, keys);
            (ignored, accepted) = ([.. fresh.Log], accepted + 1);
        }

        Assert.True(accepted > 20, $"Only {accepted} states were accepted.");
    }

    [Fact]
    public void AnUnchangedArrayIsCheckedAgainAfterAnEarlierSourceHasChanged()
    {
        using var settings = new FedSettings([]);
        settings.Put("Hosts.json", """[{"Name":"tea"}]""");
        Assert.NotNull(settings.Apply().InUse);
        using var whole = new ConfigurationRoot([.. settings.Earlier.Providers, settings.Provider]);
        settings.Apply();
        whole["Hosts:0:Port"] = "80";
        settings.Put("Title", "Shop");
        Assert.Contains("leaves out 'Hosts:0:Port'", settings.Apply().Problem, StringComparison.Ordinal);
    }

    [Fact]
    public void MoreChangesThanTheLogKeepsAreAllFound()
    {
        using var settings = new FedSettings([]);
        settings.Apply();
        var names = Enumerable.Range(0, 3_000).Select(number => $"{number}").ToList();
        names.ForEach(name => settings.Put($"Items/{name}", name));
        settings.Apply();
        var all = settings.Provider.Map;
        settings.Rows.RemovePrefix("Items/1"u8);
        settings.Rows.RemovePrefix("Items/2"u8);
        settings.Apply();
        Assert.Equal(names.Where(name => name[0] is not ('1' or '2')), settings.Provider.GetChildKeys([], "Items"));
        Assert.Equal(2_222, settings.Provider.Map.ChangesSince(all).Count);
        Assert.All(names, name => Assert.True(all.TryGet($"ITEMS:{name}", out var value, out _) && value == name));
    }

    private static void AssertIsModel(SettingsMap map, SortedDictionary<string, string?> keys)
    {
        static bool IsBelow(string path, string? section) =>
            section is null || path.StartsWith($"{section}:", StringComparison.OrdinalIgnoreCase);
        List<KeyValuePair<string, string?>> written = [];
        foreach (var prefix in s_prefixes)
        {
            var own = keys.Where(pair => pair.Value is not null && pair.Key.StartsWith(prefix, StringComparison.Ordinal))
                .Select(pair =>
                    (Path: pair.Key[prefix.Length..].Replace("__", ":", StringComparison.Ordinal).Replace('/', ':'), pair.Value))
                .Select(one =>
                    (one.Path, one.Value, Json: one.Path is [.., 'n'] ? JsonSettings.Parse(one.Value, one.Path[..^5], false) : null))
                .ToList();
            written.RemoveAll(pair => own.SelectMany(one => one.Json?.Arrays ?? []).Any(array => IsBelow($"{pair.Key}:", array)));
            written.AddRange(own.SelectMany(one => one.Json?.Values ?? [new(one.Path, one.Value)]));
        }

        written.Add(new("A:1", "own"));
        var model = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        written.ForEach(pair => model[pair.Key] = pair.Value);
        Assert.Equal(model, map.ChangesSince(SettingsMap.Empty)
            .ToDictionary(change => change.Path, change => change.Value, StringComparer.Ordinal));
        foreach (var section in model.Keys.SelectMany(SettingsMap.SectionsOf).Concat(s_names).Distinct().Append(null))
        {
            var children = model.Keys.Where(path => IsBelow(path, section))
                .Select(path => path[((section?.Length ?? -1) + 1)..].Split(':')[0]);
            Assert.Equal(children.Distinct(StringComparer.OrdinalIgnoreCase).Order(ConfigurationKeyComparer.Instance),
                map.GetChildKeys([], section));
        }
    }
}
