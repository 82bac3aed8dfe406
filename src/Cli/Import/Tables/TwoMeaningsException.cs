namespace Quicksilver.Cli.Import;

/// <summary>Refuses a whole file that can be read in two ways. Its message names the option that decides.</summary>
internal sealed class TwoMeaningsException(string message) : FormatException(message);
