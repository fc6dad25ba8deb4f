/* SPDX-License-Identifier: MIT
 *
 * xml.c: see xml.h.
 */
#include "io/s3/xml.h"

#include <expat.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"

struct parsing {
    XML_Parser parser;
    struct text path, content; /* "/Error/Code"; the text since the last tag */
    void (*element)(void *ctx, const char *path, const char *content);
    void *ctx;
};

static void on_start(void *ctx, const XML_Char *name, const XML_Char **attributes)
{
    struct parsing *p = ctx;
    const char *colon = strchr(name, ':');
    (void)attributes;
    text_add(&p->path, "/%s", colon ? colon + 1 : name);
    text_clear(&p->content);
}

static void on_text(void *ctx, const XML_Char *text, int len)
{
    text_add_bytes(&((struct parsing *)ctx)->content, text, (size_t)len);
}

static void on_end(void *ctx, const XML_Char *name)
{
    struct parsing *p = ctx;
    char *last = memrchr(p->path.data, '/', p->path.len);
    (void)name;
    INVARIANT(last != NULL);
    p->element(p->ctx, p->path.data, text_string(&p->content));
    text_clear(&p->content);
    *last = '\0';
    p->path.len = (size_t)(last - p->path.data);
}

/* S3 declares no entities, and so none can be expanded. */
static void on_doctype(void *ctx, const XML_Char *name, const XML_Char *system,
                       const XML_Char *public, int subset)
{
    (void)name, (void)system, (void)public, (void)subset;
    XML_StopParser(((struct parsing *)ctx)->parser, XML_FALSE);
}

/* Calls `element` at each end tag. False: it is no whole document. */
static bool parse(struct bytes xml, void (*element)(void *, const char *, const char *), void *ctx)
{
    struct parsing p = {
        .parser = allocated(XML_ParserCreate(NULL)), .element = element, .ctx = ctx};
    XML_SetUserData(p.parser, &p);
    XML_SetElementHandler(p.parser, on_start, on_end);
    XML_SetCharacterDataHandler(p.parser, on_text);
    XML_SetStartDoctypeDeclHandler(p.parser, on_doctype);
    bool whole = xml.len > 0 && xml.len <= INT_MAX &&
                 XML_Parse(p.parser, (const char *)xml.data, (int)xml.len, 1) == XML_STATUS_OK;
    XML_ParserFree(p.parser);
    text_free(&p.path);
    text_free(&p.content);
    return whole;
}

/* --- listings --- */

struct listing {
    const char *folder;
    struct s3_page *page;
    bool last, truncated;
};

static void of_listing(void *ctx, const char *path, const char *content)
{
    struct listing *l = ctx;
    size_t skip = strlen(l->folder);
    if (strcmp(path, "/ListBucketResult/Contents/Key") == 0) {
        if (strncmp(content, l->folder, skip) == 0)
            text_add_bytes(&l->page->keys, content + skip, strlen(content + skip) + 1);
    } else if (strcmp(path, "/ListBucketResult/IsTruncated") == 0) {
        l->last = strcmp(content, "false") == 0;
        l->truncated = strcmp(content, "true") == 0;
    } else if (strcmp(path, "/ListBucketResult/NextContinuationToken") == 0) {
        text_clear(&l->page->next);
        text_add(&l->page->next, "%s", content);
    }
}

/* The bytes of an entity or a character reference that XML allows; 0: there is none at `at`. */
static size_t reference_at(const char *at)
{
    static const char *const entities[] = {"&amp;", "&lt;", "&gt;", "&quot;", "&apos;"};
    char *end;
    for (size_t i = 0; i < sizeof entities / sizeof *entities; i++)
        if (strncmp(at, entities[i], strlen(entities[i])) == 0)
            return strlen(entities[i]);
    if (at[1] != '#')
        return 0;
    const unsigned long code = at[2] == 'x' ? strtoul(at + 3, &end, 16) : strtoul(at + 2, &end, 10);
    return *end == ';' && code >= ' ' && code <= '~' ? (size_t)(end + 1 - at) : 0;
}

/* A key may have bytes that XML forbids, and servers send them anyway. Such a key is never ours.
 * A token may be such a key too, so its replacement sorts on the same side of our keys. */
static void replace_forbidden(struct bytes xml, struct text *out)
{
    text_add_bytes(out, xml.data, xml.len);
    for (char *at = out->data; at < out->data + out->len; at++) {
        const unsigned char byte = (unsigned char)*at;
        if (byte > '~')
            *at = '~';
        else if ((byte < ' ' && byte != '\n') || (byte == '&' && !reference_at(at)))
            *at = ' ';
    }
}

static bool parse_page(struct bytes xml, const char *folder, struct s3_page *page)
{
    struct listing l = {.folder = folder, .page = page};
    text_clear(&page->keys);
    text_clear(&page->next);
    bool whole = parse(xml, of_listing, &l);
    if (l.last)
        text_clear(&page->next);
    return whole && (l.last || (l.truncated && page->next.len));
}

bool s3_page_parse(struct bytes xml, const char *folder, struct s3_page *page)
{
    struct text plain = {0};
    if (parse_page(xml, folder, page))
        return true;
    if (!xml.len)
        return false;
    replace_forbidden(xml, &plain);
    const bool whole =
        parse_page((struct bytes){(const uint8_t *)plain.data, plain.len}, folder, page);
    text_free(&plain);
    return whole;
}

void s3_page_free(struct s3_page *page)
{
    text_free(&page->keys);
    text_free(&page->next);
}

/* --- errors --- */

struct refusal {
    const char *const *secrets;
    struct s3_error *error;
};

static void take_word(char word[S3_CODE_MAX], const char *content)
{
    size_t len =
        strspn(content, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_");
    if (!content[len] && len < S3_CODE_MAX)
        memcpy(word, content, len + 1);
}

/* The length of the secret with which the text begins; 0: none. */
static size_t secret_at(const char *text, const char *const *secrets)
{
    for (; *secrets; secrets++)
        if (**secrets && strncmp(text, *secrets, strlen(*secrets)) == 0)
            return strlen(*secrets);
    return 0;
}

static void take_message(const struct refusal *r, const char *content)
{
    static const char hidden[] = "[key]";
    char *out = r->error->message;
    const char *end = out + S3_MESSAGE_MAX - sizeof hidden;
    while (*content && out <= end) {
        size_t secret = secret_at(content, r->secrets);
        if (secret)
            out = stpcpy(out, hidden);
        else if (*content >= ' ' && *content <= '~')
            *out++ = *content;
        else
            *out++ = '?';
        content += secret ? secret : 1;
    }
    *out = '\0';
}

static void of_error(void *ctx, const char *path, const char *content)
{
    const struct refusal *r = ctx;
    if (strcmp(path, "/Error/Code") == 0)
        take_word(r->error->code, content);
    else if (strcmp(path, "/Error/Region") == 0)
        take_word(r->error->region, content);
    else if (strcmp(path, "/Error/Message") == 0)
        take_message(r, content);
}

void s3_error_parse(struct bytes xml, const char *const *secrets, struct s3_error *out)
{
    memset(out, 0, sizeof *out);
    if (!parse(xml, of_error, &(struct refusal){secrets, out}))
        memset(out, 0, sizeof *out);
}
