using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: a change of the users file applies to the next request, and to open streams. Method: a dashboard, and its file.</summary>
public sealed class UsersFileTests(SharedCluster shared) : IDisposable
{
    private const string Operator = $"operator {Site.Key}";
    private const string KeyOfAda = "ada-ada-ada-ada-ada-ada-ada-ada-ada";

    private readonly TempDirectory _directory = new();

    private string UsersFile => _directory.Sub("users");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("", false)]
    [InlineData($"# {Operator}", false)]
    [InlineData($"ada {KeyOfAda}", false)]
    [InlineData($"operator {KeyOfAda}", false)]
    [InlineData($"ada short\nada {KeyOfAda}", false)]
    [InlineData($"ada short\r\n{Operator}\r\n", true)]
    public async Task Cookie_and_key_count_only_while_the_file_has_their_user(string text, bool isAdmitted)
    {
        await using var site = await EnterAsync();

        File.WriteAllText(UsersFile, text);

        using var answer = await site.SendAsync(HttpMethod.Get, "/api/unknown");
        Assert.Equal(isAdmitted, answer.StatusCode != HttpStatusCode.Unauthorized);
        Assert.Equal(isAdmitted, await MaySignInAsync(site, Site.Key));
        Assert.Equal(text.Contains(KeyOfAda, StringComparison.Ordinal), await MaySignInAsync(site, KeyOfAda));
        var warnings = site.Log.Count(line => line.StartsWith("Ignoring line 1 of the users file", StringComparison.Ordinal));
        Assert.Equal(text.StartsWith("ada short", StringComparison.Ordinal) ? 1 : 0, warnings);
    }

    [Fact]
    public async Task Tool_follows_a_file_behind_a_relative_link_as_in_a_mounted_secret()
    {
        var (stop, target, port) = (TestContext.Current.CancellationToken, _directory.Sub("data/users"), Ports.Free());
        Directory.CreateDirectory(_directory.Sub("data"));
        await File.WriteAllTextAsync(target, $"{Operator}\nada {KeyOfAda}", stop);
        File.CreateSymbolicLink(UsersFile, "data/users");
        string[] args = ["dashboard", "--users", "users", "--port", $"{port}", "--gateway", $"127.0.0.1:{Ports.Free()}"];
        await using var qs = ChildProcess.Start("Quicksilver.Cli", "qs", args, directory: _directory.Path);
        await qs.WaitForOutputAsync("The dashboard is at", stop);
        using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{port}") };
        Assert.Equal(HttpStatusCode.NoContent, await SignInAsync());

        await File.WriteAllTextAsync(target, Operator, stop);

        Assert.Equal(HttpStatusCode.Unauthorized, await SignInAsync());

        async Task<HttpStatusCode> SignInAsync()
        {
            using var ticket = new StringContent($$"""{"ticket":"{{KeyOfAda}}"}""");
            using var answer = await http.PostAsync(new Uri("/signin", UriKind.Relative), ticket, stop);
            return answer.StatusCode;
        }
    }

    [Theory]
    [InlineData(4, true)]
    [InlineData(5, false)]
    public void Users_of_a_missing_file_stay_for_five_seconds_after_its_last_read(int seconds, bool stays)
    {
        var time = new FakeTimeProvider();
        File.WriteAllText(UsersFile, Operator);
        var users = new KeyUsers(new() { UsersFile = UsersFile }, time, NullLogger<KeyUsers>.Instance);
        time.Advance(TimeSpan.FromHours(1));
        Assert.Single(users.Current);

        File.Delete(UsersFile);
        time.Advance(TimeSpan.FromSeconds(seconds));

        Assert.Equal(stays ? 1 : 0, users.Current.Count);
    }

    [Fact]
    public async Task Deleted_file_ends_every_sign_in_until_it_is_back()
    {
        await using var site = await EnterAsync();

        File.Delete(UsersFile);

        await Eventually.TrueAsync(async () => !await MaySignInAsync(site, Site.Key), "a refused key", TestContext.Current.CancellationToken);
        using var refused = await site.SendAsync(HttpMethod.Get, "/api/unknown");
        Assert.Equal(HttpStatusCode.Unauthorized, refused.StatusCode);
        Assert.Single(site.Log, line => line.StartsWith("Cannot read the users file", StringComparison.Ordinal));
        File.WriteAllText(UsersFile, Operator);
        Assert.True(await MaySignInAsync(site, Site.Key));
    }

    [Theory]
    [InlineData("/api/overview?stream")]
    [InlineData("/v1/removed-user?watch")]
    public async Task Open_stream_ends_when_its_user_is_removed(string target)
    {
        var stop = TestContext.Current.CancellationToken;
        await using var client = shared.Cluster.Connect("hub");
        await client.Catalog.CreateAsync("removed-user", cancellation: stop);
        await using var site = await EnterAsync(shared.Cluster.Gateway("hub"));
        using var answer = await site.SendAsync(HttpMethod.Get, target);
        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        await using var stream = await answer.Content.ReadAsStreamAsync(stop);

        File.WriteAllText(UsersFile, $"ada {KeyOfAda}");

        await Assert.ThrowsAnyAsync<IOException>(() => stream.CopyToAsync(Stream.Null, stop).WaitAsync(Eventually.Deadline, stop));
    }

    [Fact]
    public async Task Nobody_has_access_until_an_unreadable_file_can_be_read_again()
    {
        await using var site = await EnterAsync();

        // Permissions would not stop root.
        File.Delete(UsersFile);
        Directory.CreateDirectory(UsersFile);

        using var refused = await site.SendAsync(HttpMethod.Get, "/api/unknown");
        Assert.Equal(HttpStatusCode.Unauthorized, refused.StatusCode);
        var problem = await refused.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        Assert.Contains("cannot read its users file", problem, StringComparison.Ordinal);
        Assert.False(await MaySignInAsync(site, Site.Key));
        Assert.Single(site.Log, line => line.StartsWith("Cannot read the users file", StringComparison.Ordinal));

        Directory.Delete(UsersFile);
        Assert.False(await MaySignInAsync(site, Site.Key));

        File.WriteAllText(UsersFile, Operator);
        using var admitted = await site.SendAsync(HttpMethod.Get, "/api/unknown");
        Assert.NotEqual(HttpStatusCode.Unauthorized, admitted.StatusCode);
    }

    private static async Task<bool> MaySignInAsync(Site site, string key)
    {
        using var answer = await site.SendAsync(HttpMethod.Post, "/signin", $$"""{"ticket":"{{key}}"}""");
        return answer.IsSuccessStatusCode;
    }

    private Task<Site> EnterAsync(string? gateway = null)
    {
        File.WriteAllText(UsersFile, Operator);
        return Site.EnterAsync([gateway ?? $"127.0.0.1:{Ports.Free()}"], change: options => options.UsersFile = UsersFile);
    }
}
