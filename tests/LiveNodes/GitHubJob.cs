namespace Quicksilver.Testing;

/// <summary>A job of GitHub Actions, with the claims that GitHub documents for its token.</summary>
/// <param name="HasIdsInSubject">True for the form of <c>sub</c> that newer repositories have.</param>
public sealed record GitHubJob(string Event, string Ref, string? Environment, bool HasIdsInSubject = true, int RepositoryId = 123456)
{
    public const string IssuerUrl = "https://token.actions.githubusercontent.com";

    public const string Repository = "example/config";

    public string TokenFrom(TestIssuer issuer)
    {
        var repository = HasIdsInSubject ? $"example@77/config@{RepositoryId}" : Repository;
        var context = Environment is not null ? $"environment:{Environment}" : Event == "pull_request" ? Event : $"ref:{Ref}";
        var claims = $"'actor':'ada','repository':'{Repository}','repository_id':'{RepositoryId}','ref':'{Ref}','event_name':'{Event}'";
        return issuer.Sign(
            $"repo:{repository}:{context}", Environment is null ? claims : $"{claims},'environment':'{Environment}'", "RS256");
    }
}
