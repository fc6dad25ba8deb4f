-- SPDX-License-Identifier: MIT
-- For differential_test.c: one program on each line. Its arguments are "9" and "Anna"; show(...) joins its arguments as text.
local hour = ... return hour + 1
local hour, who = ... return string.format("%02d:00 %-6s|", hour, who)
local hour = ... return show(hour * 2, hour / 2, hour // 2, hour % 2, -hour, hour ^ 2, hour .. 1, "0x10" + 0, "1e1" + 0)
local s = "" for h = ..., 11 do s = s .. h .. " " end return s
return show(select("#", ...), select(2, ...), select(-1, ...), (...))
return true
return false
return 1 / 3
return show(1e15, 1e100, -0.0, 2^53, 1e308 * 10, -math.huge, 3 | 0, 7 // 0.0, 5.5 // 2, -5.5 % 2, 0x.8p1, 3e-2, .5, 0xA+1, 0x1e+1)
return show(2^10, 2^-1, 10^-2, 2^0.5, 27^(1/3), 1.05^10, -2^2, 2^3^2, (-2)^3, 0^0, 0^-1, 2^1024, 2^-1074, 10^22, 0.5^math.huge)
return show(1 << 62, 1 << 64, -1 >> 1, 5 & 3, 5 | 3, 5 ~ 3, ~0, 1 | 2 == 3, 1 .. 2 == "12", 2.0 | 1)
return show(1 == 1.0, 1 ~= 2, "a" < "b", "a" <= "a", "b" > "ab", "" >= "", "a\0b" < "a\0c", 1 < 1.5, {} == {}, "1" == 1, 0/0 == 0/0)
return show(not 1 == 2, not (1 == 2), 1 < 2 == true, nil == false, #"ab" + 1 > 2 and "y" or "n", - - 1 .. - 2)
local function none() end return show(none() == nil, nil == none(), (none()), #{none()}, #{none(), none()})
local function two() return 1, 2 end return show(1 == two(), two() .. two(), 2 ^ two(), #{two(), two()}, #{two(), two(),}, #{(two())})
local function two() return 1, 2 end local t = {two(), k = two(), [two() + 2] = two(); z = nil} return show(t[1], t[2], t[3], t.k)
local t = {1, 2, x = {y = {"deep"}}, ["a b"] = 3, [ [[k]] ] = 4, 5} return show(#t, t.x.y[1], t["a b"], t.k, t[3])
local function f(t) return t.a or t[1] end return show(f{a = 1}, f{2}, type{}, type"", #{{}, {}}, ({7})[1])
local t = {} t[1.0] = "a" t[2] = "b" t[2^53] = "c" t[1.5] = "d" t[true] = "e" return show(#t, t[1], t[1 << 53], t[1.5], t[true], math.type(next({[2.0] = 1})))
local k, f = {}, function() end local t = {[k] = 1, [f] = 2, [type] = 3} return show(t[k], t[f], t[type], t[{}], t[nil], t[0/0])
local t = {3, 1, 2} table.sort(t, function(a, b) return a > b end) return table.concat(t, ",")
local t = {{n = "b"}, {n = "a"}} table.sort(t, function(a, b) return a.n < b.n end) return t[1].n
local t = {} for i = 1, 500 do t[i] = i * 7919 % 503 end table.sort(t) return table.concat(t, " ", 240, 260)
local t = {"pear", "Fig", "apple", ""} table.sort(t) return table.concat(t, 1.5)
local t = {1, 2, 3} table.insert(t, "2", 9) table.insert(t, 8) return show(table.remove(t, 1), table.remove(t), table.remove(t, #t + 1), table.unpack(t))
local t = table.pack(1, nil, 3) return show(t.n, table.unpack(t, 1, t.n))
return show(table.unpack(table.move({1, 2, 3}, 1, 3, 2))) .. show(table.unpack({1, 2}, -1, 1)) .. show(table.unpack({}, 1, 0))
local M = {} function M.twice(x) return 2 * x end return M.twice(4)
local A = {} A.__index = A function A.new(n) return setmetatable({n = n}, A) end function A:add(k) self.n = self.n + k return self end return A.new(1):add(2):add(3).n
local B = {who = function() return "base" end} local D = setmetatable({}, {__index = B}) return setmetatable({}, {__index = D}).who()
local t = setmetatable({}, {__index = function(_, k) return k .. "!" end, __newindex = function(t, k, v) rawset(t, k, v * 2) end}) t.a = 1 t.a = t.a + 1 return show(t.a, t.b, rawget(t, "b"))
local store = {} local t = setmetatable({}, {__newindex = store}) t.a = 1 return show(t.a, store.a)
local m = {} for _, e in ipairs{"add", "sub", "mul", "div", "idiv", "mod", "pow", "unm", "band", "bor", "bxor", "bnot", "shl", "shr", "concat", "len"} do m["__" .. e] = function() return e end end local t = setmetatable({}, m) return show(t + 1, 1 - t, "2" * t, t / t, t // 1, t % 1, 2 ^ t, -t, t & 1, t | 1, t ~ 1, ~t, t << 1, t >> 1, "a" .. t, #t)
local m = {__eq = function(a, b) return a.v == b.v end, __lt = function(a, b) return a.v < b.v end, __le = function(a, b) return a.v <= b.v end} local function v(n) return setmetatable({v = n}, m) end return show(v(1) == v(1), v(1) ~= v(2), v(1) < v(2), v(1) > v(2), v(2) >= v(2), rawequal(v(1), v(1)))
local t = setmetatable({}, {__call = function(_, a, b) return b, a end, __tostring = function() return "T" end}) return show(t, ("%5s"):format(t), t(1, 2))
return setmetatable({}, {__tostring = function() return "an answer" end})
local t = setmetatable({}, {__metatable = "mine"}) return show(getmetatable(t), getmetatable({}), getmetatable(1), pcall(setmetatable, t, {}))
local t = setmetatable({}, {__pairs = function() return ipairs{"x"} end}) for k, v in pairs(t) do return k .. v end
local function count(...) return #{...}, select("#", ...) end return show(count(7, 8))
local function range(n) local i = 0 return function() i = i + 1 if i <= n then return i, -i end end end local s = "" for a, b in range(3) do s = s .. a .. b end return s
local n = 0 for k, v in next, {a = 1, b = 2, 3} do n = n + v end return show(n, next({}), rawlen({1, 2}), rawlen("abc"))
local t = {a = 1, b = 2, 3, 4} for k in pairs(t) do t[k] = nil end return next(t) == nil
local s = "" for i = 1, 5 do if i % 2 == 0 then goto continue end local x = i s = s .. x ::continue:: end return s
local i = 0 ::again:: i = i + 1 if i < 3 then goto again end; do return i end
local s = "" for x = 1, 0, -0.25 do s = s .. x .. " " end return s
local i = 0 repeat local j = i i = i + 1 until j >= 2 while i < 9 do i = i + 2 if i == 7 then break end end return i
local x <const>, y <close> = 5, nil if x < 5 then return 1 elseif x == 4 then return 2 elseif x >= 5 then return 3; else return 4 end
local function loop(n) if n == 0 then return "done" end return loop(n - 1) end return loop(5000)
local function sum(n) return n == 0 and 0 or n + sum(n - 1) end return sum(900)
local t = {} ;(function() t[1] = 1 end)() do local _ENV = {a = 2} t[2] = a end x = 3 return show(t[1], t[2], _G.x, _VERSION)
return show(pcall(error, "a")) .. show(pcall(error)) .. show(pcall(function() error("b") end)) .. show(pcall(function(...) return ... end, 1, nil))
local ok, e = pcall(error, {code = 7}) return show(ok, e.code, pcall(function() error("c", 0) end))
local function check() error("caller", 2) end return show(pcall(function() check() end))
return show(xpcall(function(a) return a, 2 end, type, 1)) .. show(xpcall(error, function(e) return e .. "!" end, "x"))
return show(pcall(function() return nil + 1 end)) .. show(pcall(function() return 1 // 0 end)) .. show(assert(1, 2, 3))
return show(("2026-12-25"):find("-")) .. show(("2026-12-25"):match("(%d+)-(%d+)-(%d+)"))
return show(("a.b"):find(".", 1, true)) .. show(("abc"):find("b", -2)) .. show(("abc"):find("", 4)) .. show(("abc"):find("", 5)) .. show(("abc"):find("(b)()"))
return show(("  trim me "):match("^%s*(.-)%s*$"), ("f(a(b))c"):match("%b()"), ("THE (quick) fox"):match("%f[%l]%a+"), ("aa"):match("(a)%1"))
local s = "" for k, v in ("a=1, b=22"):gmatch("(%w+)=(%w+)") do s = s .. v .. k end for w in ("a,,b"):gmatch("[^,]*", 2) do s = s .. "<" .. w .. ">" end return s
return show(("hello world"):gsub("o", "0", 1)) .. show(("abc"):gsub("", "-")) .. show(("a b"):gsub("(%w) (%w)", "%2 %1 %0 %%")) .. show(("aa"):gsub("^a", 1))
return show(("$a $b"):gsub("%$(%w)", {a = 1, b = false})) .. show(("ab cd"):gsub("%a", string.upper)) .. show(("ab"):gsub("()", "%1"))
return ("%5.2f|%+d|%x|%X|%o|%e|%g|%c|%q|%10.3s|%i|%%|%s|%s"):format(math.pi, 3, 255, 255, 8, 1.5, 1e20, 65, 'a"\n', "abcdef", 3.0, nil, true)
return show(("abc"):byte(1, -1)) .. string.char(72, 105) .. ("abc"):reverse() .. ("ab"):rep(2, ",") .. ("x"):rep(-1) .. ("abc"):sub("2") .. string.len(1.5)
function string.shout(s) return s:upper() .. "!" end return ("hi"):shout()
return "\x41\u{e4}\65\z   b\'" .. '--[[' .. [==[]]"]==] --[=[ ]] ]=] .. "ä" -- ' end
return show(tonumber("1.5"), tonumber(" 10 "), tonumber("z", 36), tonumber("101", 2), tonumber("x"), tonumber(nil == 1 or 1e2), tostring(12.0))
return show(math.floor(2.5), math.ceil(2.5), math.abs(-3), math.max(1, 5.5, 2), math.min(3, 1), math.sqrt(16), math.fmod(-7, 3), math.tointeger(3.0), math.type(1), math.ult(1, -1), math.maxinteger, math.modf(2.5))
local s = "" for p, c in utf8.codes("aä€") do s = s .. p .. ":" .. c .. " " end return s .. show(utf8.len("aä€"), utf8.char(228, 8364), utf8.offset("aä€", 3), utf8.codepoint("ä"), ("ä€"):match(utf8.charpattern))
-- These fail in both.
return 1 +
return "abc" + 1
return {} + 1
return {} .. "x"
return 1 < "2"
return {} < {}
return nil ^ 2
return #5
local t = {} t[nil] = 1
return {[0/0] = 1}
return ({})()
return ("%d"):format(1.5)
return ("x"):gsub("x", "%2")
return ("x"):gsub("x", {x = {}})
return table.concat({{}})
table.insert({}, 3, 1)
table.sort({1, "a"})
for _ in pairs(nil) do end
for _ in 5 do end
for i = 1, {} do end
for _ in utf8.codes("\xff") do end
local x <close> = {}
local t = {} setmetatable(t, {__index = t}) return t.x
error({})
