/*
 * shell_quotes.c - finds the quotes in a shell command. See shell_quotes.h.
 *
 * The rules are those of POSIX, "Shell Command Language", 2.2 and 2.6.3. Rare and complicated syntax (backquotes,
 * here-documents, arithmetic, $'...') is not supported. It is reported as a problem, so that the operator writes the
 * command in another way. Arithmetic is also dangerous: bash runs a $(...) in a text that it calculates with.
 */
#include "core/settings/shell_quotes.h"

static void open_quotes(struct shell_reader *reader, enum shell_quotes quotes)
{
    if (reader->depth + 1 < SHELL_DEPTH_MAX)
        reader->open[++reader->depth] = (uint8_t)quotes;
    else
        reader->problem = "quotes and parentheses that are nested too deeply";
}

static void close_quotes(struct shell_reader *reader)
{
    if (reader->depth > 0)
        reader->depth--;
}

/* Only ${NAME} is supported: inside ${NAME:-word}, quotes follow other rules. */
static bool names_variable(const char *brace)
{
    size_t length = strspn(brace + 1, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_");

    return length > 0 && brace[1 + length] == '}';
}

static const char *find_problem(const struct shell_reader *reader, const char *at, bool bare)
{
    if (*at == '`')
        return "backquotes (write $(...) instead)";
    if ((reader->dollar && *at == '[') || ((bare || reader->dollar) && at[0] == '(' && at[1] == '('))
        return "arithmetic";
    if (reader->dollar && *at == '{' && !names_variable(at))
        return "a ${...} that holds more than a name";
    if (reader->dollar && bare && (*at == '\'' || *at == '"'))
        return "a $ before quotes";
    if (bare && at[0] == '<' && at[1] == '<')
        return "a here-document";
    if (bare && *at == '#' && !reader->in_word && !reader->dollar)
        return "a comment";
    return NULL;
}

static void take_plain(struct shell_reader *reader, const char *at, bool bare)
{
    const char *problem = find_problem(reader, at, bare);

    if (problem && !reader->problem)
        reader->problem = problem;
    if (*at == '\\')
        reader->escaped = true;
    else if (*at == '"' && !bare)
        close_quotes(reader);
    else if (*at == '"')
        open_quotes(reader, SHELL_DOUBLE);
    else if (*at == '\'' && bare)
        open_quotes(reader, SHELL_SINGLE);
    else if (*at == '(' && (bare || reader->dollar))
        open_quotes(reader, SHELL_BARE);
    else if (*at == ')' && bare)
        close_quotes(reader);
}

enum shell_quotes shell_reader_quotes(const struct shell_reader *reader)
{
    return (enum shell_quotes)reader->open[reader->depth];
}

void shell_reader_take(struct shell_reader *reader, const char *at)
{
    enum shell_quotes quotes = shell_reader_quotes(reader);
    bool escaped = reader->escaped;

    reader->escaped = false;
    if (quotes == SHELL_SINGLE && *at == '\'')
        close_quotes(reader);
    else if (quotes != SHELL_SINGLE && !escaped)
        take_plain(reader, at, quotes == SHELL_BARE);
    reader->dollar = *at == '$' && !escaped && !reader->dollar && quotes != SHELL_SINGLE;
    reader->in_word = escaped || !strchr(" \t\n;&|()<>", *at);
}

int shell_template_check(const char *command, struct err *err)
{
    struct shell_reader reader = { 0 };
    bool texts = false;

    for (const char *at = command; *at; at++) {
        if (at[0] == '%' && at[1] && strchr("dca", at[1])) {
            texts = true;
            if ((reader.escaped || reader.dollar) && !reader.problem)
                reader.problem = "a backslash or $ before %d, %c or %a";
        }
        shell_reader_take(&reader, at);
        if (at[0] == '%' && at[1])
            shell_reader_take(&reader, ++at); /* %% is no placeholder, and begins none */
    }
    if (!reader.problem && (reader.escaped || reader.depth > 0))
        reader.problem = "a quote or parenthesis that is not closed";
    if (!texts || !reader.problem)
        return 0;
    return err_set(err, ERR_CONFIG,
                   "event_notification_command uses %%d, %%c or %%a together with %s, so raftmgrd cannot quote them "
                   "safely: put the command into a script, and pass them as its arguments",
                   reader.problem);
}
