using Microsoft.Extensions.Time.Testing;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: of a replica's row and its file, the newer one counts. Method: a real file, which the test rewrites as join does.
/// </summary>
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
    public void A_moved_member_is_reached_by_its_name_until_its_new_address_is_known()
    {
        using var directory = new TempDirectory();
        var member = new KnownMember("a", "a:1", "[fd00::1]:2", "[fd00::1]:3") { Host = "a" };
        var file = new HubFile(directory.Sub("hub.json"), new([member]));
        Assert.Equal(["[fd00::1]:3", "a:3"], file.Current.ListHttp());
        Assert.Equal(["[fd00::1]:2"], file.Gateways);
        file.Moved = [member];
        Assert.Equal(["a:2"], file.Gateways);
        file.Save(new([member with { Gateway = "[fd00::2]:2" }]));
        Assert.Equal(["[fd00::2]:2"], file.Gateways);
    }

    private static KnownHub Hub(string hosts) =>
        new([.. hosts.Split(' ').Select(host => new KnownMember(host, $"{host}:1", $"{host}:2", $"{host}:3"))]);
}
