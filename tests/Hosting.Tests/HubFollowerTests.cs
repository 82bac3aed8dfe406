using Microsoft.Extensions.Time.Testing;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: of a replica's row and its file, the newer one counts. Method: a real file, which the test rewrites as join does.</summary>
public sealed class HubFollowerTests
{
    [Fact]
    public void A_rewritten_file_is_used_and_only_newer_knowledge_replaces_it()
    {
        using var directory = new TempDirectory();
        var (path, time) = (directory.Sub("hub.json"), new FakeTimeProvider());
        HubFile.Write(path, Hub("a"));
        var file = HubFile.Read(path);
        var follower = new HubFollower(file, time);
        Step("a", age: 0, expected: "a");
        Step("a b", age: 0, expected: "a b");

        // The replica is cut off, and join knows of a further member.
        HubFile.Write(path, Hub("a b c"));
        Step("a b", age: 5, expected: "a b c");
        Step("a b", age: 6, expected: "a b c");

        // The hub was restored elsewhere, and the old one still runs.
        HubFile.Write(path, Hub("x"));
        Step("a b", age: 0, expected: "x");
        Step("a b", age: 0, expected: "x");
        Step("x y", age: 0, expected: "x y");

        void Step(string announced, int age, string expected)
        {
            time.Advance(TimeSpan.FromSeconds(1));
            follower.Step(Hub(announced), TimeSpan.FromSeconds(age));
            Assert.Equal(Hub(expected).Members, file.Current.Members);
            Assert.Equal(Hub(expected).Members, HubFile.Read(path).Current.Members);
        }
    }

    [Fact]
    public void A_member_is_reached_at_its_last_address_only_while_its_name_does_not_resolve()
    {
        var file = new HubFile("unused", new([Hub("a").Members[0] with { LastAddress = "fd00::1" }]));
        file.SetUnresolved(["a:2"]);
        Assert.Equal(("[fd00::1]:2", "[fd00::1]:3"), (file.Gateways[0], file.Current.Members[0].Http));
        file.SetUnresolved([]);
        Assert.Equal(("a:2", "[fd00::1]:2"), (file.Gateways[0], file.AtLastAddress("a:2")));
    }

    private static KnownHub Hub(string hosts) =>
        new([.. hosts.Split(' ').Select(host => new KnownMember(host, $"{host}:1", $"{host}:2", $"{host}:3"))]);
}
