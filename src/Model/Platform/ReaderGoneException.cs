namespace Quicksilver.Model;

/// <summary>Nobody reads standard output any more, as behind <c>| head -1</c>. Not a failure: who asked has enough.</summary>
internal sealed class ReaderGoneException() : IOException("The reader of standard output is gone.");
