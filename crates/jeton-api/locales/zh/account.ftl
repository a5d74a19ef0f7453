### Chinese (Simplified): the pages of users who sign in. Machine-translated from en/account.ftl.

## Before the sign-in.

welcome-title = 您的 VPN 设备
welcome-lead = 请登录，以便在此设备上设置 VPN 或管理您的其他设备。
welcome-button = 使用公司账号登录
session-ended = 会话已结束。请重新登录以继续。
not-revoked = 该设备未被撤销，仍然可以连接。
signed-out = 您已退出本站。如果使用的是公用电脑，请同时退出公司账号。
not-signed-out = 您尚未退出登录。请打开您的设备页面，并在那里退出登录。
paste-instead = 或粘贴您收到的链接
sign-in-at = 请在浏览器中登录 { $address } 以获取 VPN 配置文件。此服务器不接受密码。

## The list of devices.

signed-in-as = 已登录为 { $user }
sign-out = 退出登录
no-devices = 您还没有设备。
device-unnamed = 未命名设备
device-valid-until = 有效期至 { $date }
device-expired = 已于 { $date } 过期
device-needs-profile = 此设备需要新的配置文件。请在该设备上打开本页面并选择“替换”。
device-needs-room = 此设备需要新的配置文件。请先撤销另一台设备，或联系管理员。
device-due = 此配置文件将在{ $relative }过期。
device-never-connected = 此设备从未连接过。如果没有收到它的配置文件，请选择“替换”。
device-from-administrator = 只有管理员可以撤销此设备。
device-name = 设备名称
device-name-example = 例如：工作笔记本
device-rename = 重命名
device-save = 保存名称
device-renamed = 设备已重命名。
device-replace = 替换
device-replace-text = 您将获得新的配置文件，可用于同一台或另一台设备。
device-replace-revokes = 导入或下载新的配置文件时，旧的配置文件即被撤销。
device-replace-button = 获取新的配置文件
device-revoke = 撤销
device-revoke-text = 请撤销已丢失或不再使用的设备。此操作无法恢复。
device-revoke-button = 撤销此设备
device-revoked = 设备已撤销。如果设备丢失或被盗，请同时告知管理员。
device-unchecked = 撤销已记录，但此服务器无法确认该设备已被拒绝连接。如果设备丢失或被盗，请告知管理员。
device-still-connects = 该设备仍然可以连接：撤销已记录，但尚未生效。请立即告知管理员。
device-older-profile = 这个较旧的配置文件仍然可以连接。它可能在同一台设备上，也可能在另一台设备上。如果它也已丢失，请在下方将其撤销，或告知管理员。
device-older-certificate = 这个较旧的配置文件仍然可以连接。它可能在同一台设备上，也可能在另一台设备上。如果它也已丢失，请告知管理员将其撤销。
device-old-profile = 旧配置文件
device-replaced = 此配置文件已被 { $device } 替换。在过期或被撤销之前，它仍然可用。
device-old-revoked = 旧配置文件已撤销。
device-successor-works = 新配置文件 { $device } 仍然可用。如果设备丢失，请同时撤销该配置文件。
device-link-works = 您还有一个有效的链接。如果设备丢失或被盗，他人可能会在您的邮件中找到该链接，请让管理员将其撤销。
add-title = 添加设备
add-count = 已使用 { $used } 台设备，上限为 { $limit } 台。
over-limit = 已使用 { $used } 台设备。上限为 { $limit } 台，因此无法添加设备，但可以替换其中一台。
add-button = 添加此设备
limit-title = 您的设备数量已达上限
limit-text = 要设置其他设备，请替换或撤销一台现有设备。
limit-replaced-text = 要腾出名额，请撤销已被替换的旧配置文件 { $device }。
limit-link-text = 请先替换或撤销一台现有设备。
replaces-device = 此链接将替换设备 { $device }。
account-used-text = 配置文件已被下载。如果没有收到，请打开您的设备列表并选择“替换”。如果不是您下载的，请在那里撤销该设备。
account-new-link = 您可以在设备列表页面获取新链接。
my-devices = 查看我的设备

## Refusals: a title, and its text.

sign-in-unavailable = 目前无法登录
sign-in-unavailable-text = 请稍后重试。如果问题持续，请告知管理员。
sign-in-failed = 登录未成功
sign-in-lost-text = 登录耗时过长、是在其他浏览器中开始的，或此浏览器拒绝 Cookie。请重新开始。
sign-in-denied-text = 登录已取消，或被公司的登录服务拒绝。如需使用 VPN，请联系管理员。
sign-in-invalid-text = 此服务器无法接受公司登录服务的响应。如果再次发生，请告知管理员。
no-access = 您无权访问此 VPN
not-admitted-text = 您的账号未获准使用此 VPN。请向管理员申请权限。
too-many-groups-text = 您的账号所属的群组过多，登录服务未能列出。请告知管理员。
blocked-text = 您的访问已被禁止。请联系管理员。
access-ended-text = 您的访问期限已过。请联系管理员。
needs-approval = 您的账号需要管理员确认
name-taken-text = 名称 { $user } 或与之非常相似的名称已在此 VPN 中使用。
name-unusable-text = 您的账号没有可用于此 VPN 的名称。
name-unverified-text = 您账号的邮箱地址尚未验证。
names-unknown-text = 此服务器目前无法检查您的名称是否已被使用。
send-code = 请将此代码发给管理员，然后重新登录：
refused-account = 账号：{ $user }
other-account = 使用其他账号登录
change-refused = 未作任何更改
other-site-text = 请求并非来自您自己的设备页面，或该页面已过时。
no-device-text = 您没有这台设备。它可能已被撤销。
bad-label-text = 设备名称必须为一行，且不超过 { $limit } 个字符。
no-new-profile-text = 此服务器目前无法为您提供配置文件。请联系管理员。
change-unknown = 服务器未能及时完成
change-unknown-text = 请查看您的设备，确认更改是否已生效。
test-finished = 测试已完成
test-finished-text = 结果显示在您的终端中。您可以关闭本页面。

## The mail that asks such a user to renew a profile.

reminder-how = 请在该设备上打开此页面，使用公司账号登录，然后选择“替换”。
