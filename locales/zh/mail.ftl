mail-subject = { $name }：您的 VPN 配置文件
mail-title = 您的 VPN 配置文件
mail-greeting = { $person }，您好：
mail-intro = { $name } 已为用户 { $user } 准备好 VPN 配置文件。
mail-how = 请在需要使用 VPN 的设备上打开链接。页面会显示后续步骤。
mail-button = 设置 VPN
mail-address = 如果按钮无法使用，请将以下地址复制到浏览器中：
mail-fact = { $label }：{ $value }
