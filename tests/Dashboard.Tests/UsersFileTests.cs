using System.Net;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: a change of the users file applies to the next request. Method: a dashboard without a cluster, and its file.</summary>
public sealed class UsersFileTests : IDisposable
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

    [Fact]
    public async Task Last_users_stay_while_the_file_is_missing()
    {
        await using var site = await EnterAsync();

        File.Delete(UsersFile);

        Assert.True(await MaySignInAsync(site, Site.Key));
        Assert.True(await MaySignInAsync(site, Site.Key));
        Assert.Single(site.Log, line => line.StartsWith("The users file", StringComparison.Ordinal));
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

    private Task<Site> EnterAsync()
    {
        File.WriteAllText(UsersFile, Operator);
        return Site.EnterAsync([$"127.0.0.1:{Ports.Free()}"], change: options => options.UsersFile = UsersFile);
    }
}
